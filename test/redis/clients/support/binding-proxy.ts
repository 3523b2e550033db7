/** Wraps a client as applications do that create the real client on first use. */
export const bindingProxyOf = <Client extends object>(client: Client): Client =>
  new Proxy({} as Client, {
    get(_target, name) {
      const member: unknown = Reflect.get(client, name);
      return typeof member === 'function' ? member.bind(client) : member;
    },
  });
