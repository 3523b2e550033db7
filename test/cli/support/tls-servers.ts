import type {Certificate} from '../../support/servers/certificate.ts';
import {freePort} from '../../support/servers/free-port.ts';
import {PortTakenError} from '../../support/servers/redis-process.ts';
import type {RedisServer, StartOptions} from '../../support/servers/redis-server.ts';
import {startRedis} from '../../support/servers/start-redis.ts';

/** Starts a server that has only a TLS port, and uses TLS towards other servers too. */
export async function startWithTls(
  certificate: Certificate,
  {config = '', args = []}: Pick<StartOptions, 'config' | 'args'> = {},
): Promise<RedisServer> {
  const port = await freePort();
  return startRedis({
    port,
    config: `tls-replication yes\ntls-cluster yes\n${config}`,
    args: [...args, '--port', '0', ...certificate.serverArgs(port)],
  }).catch((error: unknown) => {
    if (!(error instanceof PortTakenError)) throw error;
    return startWithTls(certificate, {config, args});
  });
}

export const tlsUrlOf = ({host, port}: RedisServer): string => `rediss://${host}:${port}`;
