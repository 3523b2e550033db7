// Reads the files of `--cacert`, `--cert` and `--key`, and checks them before any connection is made.
// Node.js would silently ignore an authority that it cannot read, and a client would report a bad
// key only as a closed connection.
//
// No message quotes a file or its path, because a user may have passed the key in place of its path.

import {createPrivateKey, X509Certificate} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {createSecureContext} from 'node:tls';
import {getSystemErrorMessage} from 'node:util';

import {messageOf} from '../../common/texts/message-of.ts';
import type {ConnectionValues} from '../arguments.ts';
import {usageError} from '../exit.ts';
import {usesTls} from './connection.ts';
import type {Certificates, RedisUrl} from './url.ts';

const CERTIFICATE = /-----BEGIN ((?:TRUSTED )?CERTIFICATE)-----.*?(?:-----END \1-----|$)/gs;
const PRIVATE_KEY = /-----BEGIN ((?:\w+ )?PRIVATE KEY)-----.*?(?:-----END \1-----|$)/s;
const ENCRYPTED = /BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/;

/**
 * Returns the nodes with the certificates that the options name. Each file is read only once, so it
 * can be a pipe.
 *
 * @throws {CliError} if no node uses TLS, or a file cannot be used.
 */
export function withCertificates(
  nodes: readonly RedisUrl[],
  {cacert, cert, key}: ConnectionValues,
): readonly RedisUrl[] {
  if (cacert === undefined && cert === undefined && key === undefined) return nodes;
  // A warning would not do, because the password would be sent unencrypted.
  if (!nodes.some((node) => usesTls(node))) {
    throw usageError(
      'Expected a URL with TLS for --cacert, --cert and --key. Use rediss://, or for Sentinel ?tls=true&sentinelTls=true',
    );
  }
  if (cert === undefined && key !== undefined) {
    throw usageError(
      'Expected --cert with --key, which is the private key of a client certificate',
    );
  }

  const certificates: Certificates = {
    ...(cacert !== undefined && {ca: certificatesIn(read('--cacert', cacert))}),
    ...(cert !== undefined && readClientCertificate(cert, key)),
  };
  return nodes.map((node) => ({...node, certificates}));
}

function readClientCertificate(certPath: string, keyPath: string | undefined): Certificates {
  const certFile = read('--cert', certPath);
  const cert = certificatesIn(certFile);
  if (keyPath === undefined && !PRIVATE_KEY.test(certFile.text)) {
    throw usageError('Expected --key, because the file of --cert has no private key');
  }
  const key = privateKeyIn(keyPath === undefined ? certFile : read('--key', keyPath));

  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) {
    throw usageError('The private key does not belong to the first certificate of --cert');
  }
  // OpenSSL also refuses a key that is too short.
  check('Cannot use the certificate of --cert', () => createSecureContext({cert, key}));
  return {cert, key};
}

interface PemFile {
  /** The option that names the file, such as `--cert`. */
  readonly option: string;
  readonly text: string;
}

function read(option: string, path: string): PemFile {
  try {
    // PEM is ASCII, which UTF-16 only pads with zero bytes.
    return {option, text: readFileSync(path, 'latin1').replaceAll('\0', '')};
  } catch (error) {
    const reason = getSystemErrorMessage(Object(error).errno);
    throw usageError(`Cannot read the file of ${option}: ${reason}`);
  }
}

function certificatesIn({option, text}: PemFile): string {
  const blocks = text.match(CERTIFICATE);
  if (blocks === null) {
    throw usageError(
      `The file of ${option} has no certificate in PEM format, which begins with "-----BEGIN CERTIFICATE-----". Convert a binary file with "openssl x509" (DER) or "openssl pkcs12" (.p12, .pfx)`,
    );
  }
  for (const block of blocks) {
    check(`A certificate in the file of ${option} is damaged`, () => new X509Certificate(block));
  }
  return blocks.join('\n');
}

function privateKeyIn({option, text}: PemFile): string {
  const [block] = PRIVATE_KEY.exec(text) ?? [];
  if (block === undefined) {
    throw usageError(
      `The file of ${option} has no private key in PEM format, which begins with a line such as "-----BEGIN PRIVATE KEY-----". Convert a binary file with "openssl pkey"`,
    );
  }
  if (ENCRYPTED.test(block)) {
    throw usageError(
      `The private key in the file of ${option} is encrypted. Make a copy without a passphrase with "openssl pkey -in <file> -out <copy>", and pass the copy as --key`,
    );
  }
  check(`The private key in the file of ${option} is damaged`, () => createPrivateKey(block));
  return block;
}

/** Reports a failure of OpenSSL as the user's mistake. */
function check(problem: string, parse: () => unknown): void {
  try {
    parse();
  } catch (error) {
    throw usageError(`${problem} (${messageOf(error)})`);
  }
}
