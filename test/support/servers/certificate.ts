import {execFile} from 'node:child_process';
import {mkdtempDisposable} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {promisify} from 'node:util';

const REQUEST =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=redis -addext subjectAltName=DNS:localhost';

/** A certificate for the name `localhost` that is signed by itself, in a temporary folder. */
export interface Certificate extends AsyncDisposable {
  readonly file: string;
  readonly keyFile: string;
  /** The arguments with which Redis uses the certificate on a port. */
  serverArgs(port: number): readonly string[];
}

export async function newCertificate(): Promise<Certificate> {
  const folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-tls-'));
  const [keyFile, file] = [join(folder.path, 'key.pem'), join(folder.path, 'cert.pem')];
  await promisify(execFile)('openssl', [...REQUEST.split(' '), '-keyout', keyFile, '-out', file]);
  const files = ['--tls-cert-file', file, '--tls-key-file', keyFile, '--tls-ca-cert-file', file];
  return {
    file,
    keyFile,
    serverArgs: (port) => ['--tls-port', `${port}`, '--tls-auth-clients', 'no', ...files],
    [Symbol.asyncDispose]: () => folder.remove(),
  };
}
