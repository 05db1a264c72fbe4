import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from 'jose';

export type Provider = Awaited<ReturnType<typeof startProvider>>;

/** The discovery document and the key set of an OpenID provider, on loopback. */
export async function startProvider() {
  let serial = 0;
  const newKey = async () => {
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    return { kid: `k${++serial}`, jwk: await exportJWK(publicKey), privateKey };
  };
  let key = await newKey();
  const server = createServer(({ url: path }, response) => {
    provider.requests++;
    const keys = [{ ...key.jwk, kid: key.kid }];
    response.statusCode = provider.isDown ? 503 : 200;
    response.end(JSON.stringify(path === '/keys' ? { keys } : { jwks_uri: provider.keysUrl }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const name = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const url = `http://${name}`;
  const provider = {
    name,
    url,
    keysUrl: `${url}/keys`,
    requests: 0,
    isDown: false,
    async rotate() {
      key = await newKey();
    },
    token(claims: JWTPayload = {}, tenant?: string) {
      const tags =
        tenant === undefined
          ? {}
          : { 'https://aws.amazon.com/tags': { principal_tags: { tenant: [tenant] } } };
      const exp = Math.floor(Date.now() / 1_000) + 600;
      return new SignJWT({ iss: url, aud: 'flotilla', sub: 'app:shop', exp, ...tags, ...claims })
        .setProtectedHeader({ alg: 'ES256', kid: key.kid })
        .sign(key.privateKey);
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
  return provider;
}
