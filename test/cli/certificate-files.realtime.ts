import {expect} from 'chai';
import {createPrivateKey, generateKeyPairSync, X509Certificate} from 'node:crypto';
import {readFile, writeFile} from 'node:fs/promises';
import {dirname, join} from 'node:path';

import {newCertificate, type Certificate} from '../support/servers/certificate.ts';
import type {RedisServer} from '../support/servers/redis-server.ts';
import {callMain, type Outcome} from './support/call-main.ts';
import {holdfast} from './support/holdfast.ts';
import {startWithTls, tlsUrlOf} from './support/tls-servers.ts';

/** The contents of the file of each option. An option without contents is left out. */
type Files = Partial<Record<'cacert' | 'cert' | 'key', string | Buffer | undefined>>;

const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le');

const otherKey = (): string | Buffer =>
  generateKeyPairSync('ed25519').privateKey.export({type: 'pkcs8', format: 'pem'});

describe('the files of --cacert, --cert and --key', () => {
  let certificate: Certificate;
  let server: RedisServer;
  let cert: string;
  let key: string;
  let otherCert: string;

  before(async () => {
    certificate = await newCertificate({hosts: 'IP:127.0.0.1', isMutual: true});
    server = await startWithTls(certificate);
    cert = await readFile(certificate.file, 'utf8');
    key = await readFile(certificate.keyFile, 'utf8');
    await using other = await newCertificate();
    otherCert = await readFile(other.file, 'utf8');
  });

  after(async () => {
    await server?.stop();
    await certificate?.[Symbol.asyncDispose]();
  });

  async function save(contents: string | Buffer): Promise<string> {
    const path = join(dirname(certificate.file), crypto.randomUUID());
    await writeFile(path, contents);
    return path;
  }

  async function listWith(changes: Files): Promise<Outcome> {
    const args = ['list'];
    for (const [option, contents] of Object.entries({cacert: cert, cert, key, ...changes})) {
      if (contents !== undefined) args.push(`--${option}`, await save(contents));
    }
    return callMain([tlsUrlOf(server)], args);
  }

  const allAs = (convert: (text: string) => string | Buffer): Files => ({
    cacert: convert(cert),
    cert: convert(cert),
    key: convert(key),
  });

  const working: Readonly<Record<string, () => Files>> = {
    'with a byte order mark': () => allAs((text) => `\uFEFF${text}`),
    'with CRLF': () => allAs((text) => text.replaceAll('\n', '\r\n')),
    'as UTF-16': () => allAs(utf16),
    'as big-endian UTF-16': () => allAs((text) => utf16(text).swap16()),
    'with a description before the PEM': () => allAs((text) => `Bag Attributes\n${text}`),
    'with the key in the file of the certificate': () => ({cert: key + cert, key: undefined}),
    'with one file for all three': () => allAs(() => cert + key),
    'with several authorities in one line': () => ({cacert: otherCert.trim() + cert}),
  };
  for (const [title, files] of Object.entries(working)) {
    it(`work ${title}`, async () => {
      const {code, stderr} = await listWith(files());

      expect(code, stderr).to.equal(0);
    });
  }

  const encrypted = (type: 'pkcs8' | 'sec1'): string | Buffer =>
    createPrivateKey(key).export({type, format: 'pem', cipher: 'aes-256-cbc', passphrase: 'pass'});

  const refused: readonly (readonly [title: string, files: () => Files, cause: string])[] = [
    ['an empty file', () => ({cacert: ''}), '--cacert has no certificate'],
    ['a DER certificate', () => ({cacert: new X509Certificate(cert).raw}), 'openssl x509'],
    [
      'a DER key',
      () => ({key: createPrivateKey(key).export({type: 'pkcs8', format: 'der'})}),
      '--key has no private key in PEM format',
    ],
    ['swapped files', () => ({cert: key, key: cert}), '--cert has no certificate'],
    ['a cut certificate', () => ({cacert: cert.slice(0, 200)}), '--cacert is damaged'],
    ['a cut key', () => ({key: key.slice(0, 100)}), '--key is damaged'],
    ['an encrypted key', () => ({key: encrypted('pkcs8')}), 'is encrypted'],
    ['an encrypted key in the old format', () => ({key: encrypted('sec1')}), 'is encrypted'],
    ['the key of another certificate', () => ({cert: otherCert}), 'does not belong'],
    ['a key of another algorithm', () => ({key: otherKey()}), 'does not belong'],
    ['a certificate without a key', () => ({key: undefined}), 'Expected --key'],
  ];
  for (const [title, files, cause] of refused) {
    it(`are refused with the cause for ${title}`, async () => {
      const {code, stderr} = await listWith(files());

      expect(stderr).to.contain(cause).and.not.contain(key.split('\n')[1]);
      expect(code).to.equal(64);
    });
  }

  it('are refused if they cannot be read, without quoting what may be the key itself', async () => {
    const args = ['list', '--cert', certificate.file, `--key=${key}`];

    const {code, stderr} = await callMain([tlsUrlOf(server)], args);

    expect(stderr).to.match(/^holdfast: Cannot read the file of --key: [a-z ]+\n$/);
    expect(code).to.equal(64);
  });

  it('are advised if Node.js has ignored NODE_EXTRA_CA_CERTS', async () => {
    const env = {NODE_EXTRA_CA_CERTS: await save(utf16(cert))};

    const run = holdfast([tlsUrlOf(server)], ['list'], env);

    expect(await run.ended).to.equal(69);
    expect(run.stderr).to.contain('has ignored NODE_EXTRA_CA_CERTS').and.contain('--cacert');
  });
});
