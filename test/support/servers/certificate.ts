import {execFile} from 'node:child_process';
import {mkdtempDisposable} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {promisify} from 'node:util';

const REQUEST =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=redis';

/** A certificate that is signed by itself, in a temporary folder. */
export interface Certificate extends AsyncDisposable {
  readonly file: string;
  readonly keyFile: string;
  /** The arguments with which Redis uses the certificate on a port. */
  serverArgs(port: number): readonly string[];
}

interface CertificateOptions {
  /** The hosts for which the certificate is valid, in OpenSSL's notation. */
  readonly hosts?: string;
  /** Whether Redis accepts only clients that send this same certificate. */
  readonly isMutual?: boolean;
}

export async function newCertificate({
  hosts = 'DNS:localhost',
  isMutual = false,
}: CertificateOptions = {}): Promise<Certificate> {
  const folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-tls-'));
  const [keyFile, file] = [join(folder.path, 'key.pem'), join(folder.path, 'cert.pem')];
  const request = [...REQUEST.split(' '), '-addext', `subjectAltName=${hosts}`];
  await promisify(execFile)('openssl', [...request, '-keyout', keyFile, '-out', file]);
  const files = ['--tls-cert-file', file, '--tls-key-file', keyFile, '--tls-ca-cert-file', file];
  return {
    file,
    keyFile,
    serverArgs: (port) => [
      '--tls-port',
      `${port}`,
      '--tls-auth-clients',
      isMutual ? 'yes' : 'no',
      ...files,
    ],
    [Symbol.asyncDispose]: () => folder.remove(),
  };
}
