import crypto from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import type { BackupStore, StoreError } from '../../../src/base/ports/index.ts';
import { openStore, type StoreOptions } from '../../../src/platform/object-store/index.ts';
import { AwsUser, isSignedForS3, type Service, s3Error, stsAnswer } from '../../support/aws.ts';
import { objectsIn } from './contract.ts';

// The mocks answer as the API reference of Amazon S3 says.

const BYTES = new TextEncoder().encode('abc');
const KEY = { FLOTILLA_S3_ACCESS_KEY_ID: 'KEY', FLOTILLA_S3_SECRET_ACCESS_KEY: 'secret' };
const ROLE = 'arn:aws:iam::123456789012:role/backups';
const keyFile = (key: string) => `aws_access_key_id = ${key}\naws_secret_access_key = secret\n`;
const failureOf = (call: Promise<unknown>) => call.catch((error: StoreError) => error);

async function opened(options: Partial<StoreOptions> = {}): Promise<BackupStore> {
  const store = await openStore({ location: 's3://bucket', ...options });
  if (typeof store === 'string') throw new Error(store);
  return store;
}

/** The region does not exist, and the proxy on loopback answers for its hosts. */
const atAmazon = (options: Partial<StoreOptions> = {}) =>
  opened({ region: 'xx-test-1', ...options });

async function served(service: Service, options: Partial<StoreOptions> = {}) {
  const user = new AwsUser();
  user.set(KEY);
  const endpoint = await user.serve(service);
  return { user, endpoint, store: await opened({ endpoint, ...options }) };
}

describe('requests', () => {
  it('have the checksum that Object Lock demands, also without MD5', async () => {
    const digest = (name: string) => crypto.createHash(name).update(BYTES).digest('base64');
    const { user, store } = await served(() => ({}));
    await store.put('file', BYTES);
    vi.spyOn(crypto, 'getFips').mockReturnValue(1);
    await store.put('file', BYTES);
    expect(
      user.asked.map(({ headers }) => [headers['content-md5'], headers['x-amz-checksum-sha256']]),
    ).toEqual([
      [digest('md5'), undefined],
      [undefined, digest('sha256')],
    ]);
  });

  it('list and read every legal key', async () => {
    const ends = [
      '/part-0.csv',
      './a',
      '../../b',
      '..',
      ' /c',
      'a b+c%41',
      'é😀',
      'a\\b',
      '\u0001\r',
    ];
    const keys = ends.map((end) => `p/in/${end}`);
    const service: Service = (request) => {
      if (!isSignedForS3(request, 'secret')) return s3Error(403, 'SignatureDoesNotMatch');
      const [path = '', query] = request.url.split('?');
      if (query === undefined)
        return { body: `${keys.indexOf(decodeURIComponent(path.slice('/bucket/'.length)))}` };
      if (!query.includes('encoding-type=url')) return s3Error(400, 'InvalidArgument');
      const entries = keys.map(
        (key) =>
          `<Contents><Key>${encodeURIComponent(key).replaceAll('%20', '+')}</Key><Size>1</Size></Contents>`,
      );
      return {
        body: `<ListBucketResult><EncodingType>url</EncodingType>${entries.join('')}</ListBucketResult>`,
      };
    };
    const { store } = await served(service, { location: 's3://bucket/p' });
    expect(await objectsIn(store, 'in/')).toEqual(
      Object.fromEntries(ends.map((end, i) => [`in/${end}`, `${i}`])),
    );
  });

  it('pass the empty pages of a versioned bucket, and decode no key that is not encoded', async () => {
    const { store } = await served(({ url }) => {
      if (!url.includes('?')) return { body: '1' };
      const page = url.includes('continuation-token=a%2Bb')
        ? '<Contents><Key>a+%41</Key><Size>1</Size></Contents>'
        : '<IsTruncated>true</IsTruncated><NextContinuationToken>a+b</NextContinuationToken>';
      return { body: `<ListBucketResult>${page}</ListBucketResult>` };
    });
    expect(await objectsIn(store, '')).toEqual({ 'a+%41': '1' });
  });

  it('can have the bucket in the host name of any endpoint', async () => {
    const { user, endpoint } = await served(() => ({}));
    const named = endpoint.replace('127.0.0.1', 's3.test');
    await (await opened({ endpoint: named, addressing: 'virtual' })).put('file', BYTES);
    expect(user.asked).toMatchObject([{ host: `bucket.${new URL(named).host}`, url: '/file' }]);
    await expect(opened({ endpoint, addressing: 'virtual' })).rejects.toThrow('needs a host name');
  });
});

describe('errors', () => {
  it.each([
    [403, 'SignatureDoesNotMatch', 'denied'],
    [400, 'InvalidToken', 'denied'],
    [400, 'ExpiredToken', undefined],
    [400, 'AuthorizationHeaderMalformed', 'denied'],
    [400, 'KMS.DisabledException', 'denied'],
    [400, 'KMS.InvalidKeyUsageException', 'denied'],
    [404, 'kms:KeyNotFound', 'denied'],
    [400, 'KMS.ThrottlingException', undefined],
    [403, 'AllAccessDisabled', 'denied'],
    [403, 'RequestTimeTooSkewed', undefined],
    [301, 'PermanentRedirect', 'denied'],
    [400, 'RequestTimeout', undefined],
    [400, 'BadDigest', undefined],
    [403, 'QuotaExceeded', undefined],
    [500, 'InternalError', undefined],
    [200, 'InternalError', undefined],
  ])('%i %s gives the refusal %s', async (status, code, refusal) => {
    const { user, store } = await served(() => s3Error(status, code));
    expect(await failureOf(store.put('file', BYTES))).toMatchObject({
      message: expect.stringContaining(`${status} ${code}`),
      refusal,
    });
    expect(user.asked).toHaveLength(1);
  });

  it('are not looked for in an object', async () => {
    const { store } = await served(() => s3Error(200, 'InternalError'));
    expect(new TextDecoder().decode(await store.get('file', 999))).toContain('<Error>');
  });

  it('SlowDown is waited for', async () => {
    let count = 0;
    const { store } = await served(() => (++count < 2 ? s3Error(503, 'SlowDown') : {}));
    await store.put('file', BYTES);
    expect(count).toBe(2);
  });

  it('RequestTimeTooSkewed makes it sign with the time of the service', async () => {
    const date = 'Tue, 01 Jan 2019 12:00:00 GMT';
    const { user, store } = await served(({ headers }) =>
      String(headers['x-amz-date']).startsWith('20190101T120')
        ? {}
        : s3Error(403, 'RequestTimeTooSkewed', { date }),
    );
    for (const name of ['a', 'b']) await store.put(name, BYTES);
    expect(user.asked).toHaveLength(3);
  });

  it('ExpiredToken makes it read its file again, and is an outage until that is replaced', async () => {
    const { user, endpoint } = await served(({ key }) =>
      key === 'NEW' ? {} : s3Error(400, 'ExpiredToken'),
    );
    const store = await opened({ endpoint, credentialsFile: user.write('s3', keyFile('OLD')) });
    expect(await failureOf(store.put('file', BYTES))).toMatchObject({ refusal: undefined });
    user.write('s3', keyFile('NEW'));
    await store.put('file', BYTES);
    expect(user.asked.map(({ key }) => key)).toEqual(['OLD', 'OLD', 'NEW']);
  });

  it('of another service name the region to sign for', async () => {
    const body = '<Error><Code>AuthorizationHeaderMalformed</Code><Region>garage</Region></Error>';
    const { user, store } = await served(({ region }) =>
      region === 'garage' ? {} : { status: 400, body },
    );
    await store.put('file', BYTES);
    expect(user.asked.map(({ region }) => region)).toEqual(['us-east-1', 'garage']);
  });
});

describe('Amazon S3 through a proxy', () => {
  const HOST = 'bucket.s3.xx-test-1.amazonaws.com';

  it('has a bucket with a dot in the path', async () => {
    const dotted = { host: 's3.xx-test-1.amazonaws.com', url: '/a.b/file' };
    const user = new AwsUser();
    user.set(KEY);
    await user.behindProxy([dotted.host], () => ({}));
    await (await atAmazon({ location: 's3://a.b' })).put('file', BYTES);
    expect(user.asked).toMatchObject([dotted]);
  });

  it('[P1] is followed to the region of the bucket, but to no other host or partition', async () => {
    const user = new AwsUser();
    user.set(KEY);
    const right = 'bucket.s3.xx-other-1.amazonaws.com';
    let named = 'xx-other-1';
    const location = 'https://elsewhere.test/';
    await user.behindProxy([HOST, right], ({ host, region }) =>
      host === right && region === named
        ? {}
        : s3Error(301, 'PermanentRedirect', { 'x-amz-bucket-region': named, location }),
    );
    const store = await atAmazon();
    await Promise.all(['a', 'b'].map((name) => store.put(name, BYTES)));
    await store.put('c', BYTES);
    expect(user.asked.filter(({ host }) => host === HOST)).toHaveLength(2);
    for (named of ['cn-test-1', 'elsewhere.test/'])
      expect(await failureOf(store.put('d', BYTES))).toMatchObject({ refusal: 'denied' });
    expect(new Set(user.tunnels)).toEqual(new Set([`${HOST}:443`, `${right}:443`]));
  });

  it('tells the refusal of the proxy, but never its password', async () => {
    const user = new AwsUser();
    await user.behindProxy([HOST], () => ({}));
    const { host } = new URL(process.env['HTTPS_PROXY'] ?? '');
    user.set({ ...KEY, https_proxy: `me:pass%40word@${host}` });
    user.proxyStatus = 407;
    await expect((await atAmazon()).put('file', BYTES)).rejects.toThrow(
      `writing s3://bucket/file: the proxy ${host} opens no tunnel: it answers 407`,
    );
    expect(user.tunnels).toEqual([`${HOST}:443 me:pass@word`]);
    user.set({ https_proxy: `socks5://me:password@${host}` });
    await expect(atAmazon({ usesProxy: true })).rejects.toThrow(/^HTTPS_PROXY must be [^@]*$/);
  });

  it('goes directly, as 0.2.0 did, if the proxy is of another kind', async () => {
    new AwsUser().set({ ...KEY, HTTPS_PROXY: 'socks5://127.0.0.1:1080' });
    await expect((await atAmazon()).put('file', BYTES)).rejects.toThrow(`must not look up ${HOST}`);
  });

  it('takes the proxy for another endpoint only if it is told to, and honours NO_PROXY', async () => {
    const user = new AwsUser();
    await user.behindProxy(['s3.test'], () => ({}));
    const host = `s3.test:${user.securePort}`;
    for (const [usesProxy, NO_PROXY, tunnels] of [
      [false, '', []],
      [true, '.test', []],
      [true, 'other.test', [host]],
    ] as const) {
      user.set({ ...KEY, NO_PROXY });
      await (await opened({ endpoint: `https://${host}`, usesProxy })).put('file', BYTES);
      expect(user.tunnels).toEqual(tunnels);
    }
    expect(user.asked).toHaveLength(3);
  });
});

describe('the credentials of AWS', () => {
  it("come after Flotilla's own, and the key of a cluster is none of them", async () => {
    const user = new AwsUser();
    const endpoint = await user.serve(() => ({}));
    user.set({ AWS_ACCESS_KEY_ID: 'CLUSTER', AWS_SECRET_ACCESS_KEY: 'secret' });
    await expect(opened({ endpoint })).rejects.toThrow(
      /needs --s3-credentials.* no credentials of AWS with the profile default/,
    );
    user.write('.aws/credentials', `[default]\n${keyFile('DEFAULT')}[ops]\n${keyFile('OPS')}`);
    for (const more of [{}, { AWS_PROFILE: 'ops' }, { AWS_ACCESS_KEY_ID: 'AKIAENV' }, KEY]) {
      user.set(more);
      await (await opened({ endpoint })).put('file', BYTES);
    }
    expect(user.asked.map(({ key }) => key)).toEqual(['DEFAULT', 'OPS', 'AKIAENV', 'KEY']);
  });

  it('[SEC-T4] for another service are not looked for in the chain that ends with the metadata services', async () => {
    const user = new AwsUser();
    const endpoint = await user.serve(() => ({}));
    const endOfChain = 'from any providers';
    await expect(atAmazon()).rejects.toThrow(endOfChain);
    await expect(opened({ endpoint: 'https://s3.xx-test-1.amazonaws.com' })).rejects.toThrow(
      endOfChain,
    );
    await expect(opened({ endpoint })).rejects.toThrow('using profile: [default]');
  });

  it('of a web identity for another service are kept until they expire, even if STS is away', async () => {
    const user = new AwsUser();
    let [issued, isAway, lifeMs] = [0, false, -1_000];
    const sts = () =>
      isAway ? { status: 503 } : stsAnswer('AssumeRoleWithWebIdentity', `ASIA${++issued}`, lifeMs);
    user.set({
      AWS_ENDPOINT_URL_STS: await user.serve(sts),
      AWS_MAX_ATTEMPTS: '1',
      AWS_ROLE_ARN: ROLE,
      AWS_WEB_IDENTITY_TOKEN_FILE: user.write('token', 'of-the-pod'),
    });
    const store = await opened({ endpoint: await user.serve(() => ({})) });
    isAway = true;
    expect(await failureOf(store.put('a', BYTES))).toMatchObject({ refusal: undefined });
    [isAway, lifeMs] = [false, 280_000];
    await store.put('b', BYTES);
    isAway = true;
    await store.put('c', BYTES);
    isAway = false;
    const keys = () => new Set(user.asked.flatMap(({ key }) => key ?? []));
    // They are renewed in the background, since they expire soon.
    while (keys().size < 2) await store.put('d', BYTES);
    expect(user.asked.filter(({ url }) => url === '/bucket/c')).toMatchObject([{ key: 'ASIA2' }]);
  });

  it('of a profile are read again when their secret was replaced', async () => {
    const user = new AwsUser();
    const endpoint = await user.serve((request) =>
      isSignedForS3(request, 'secret') ? {} : s3Error(403, 'SignatureDoesNotMatch'),
    );
    user.write('.aws/credentials', `[default]\n${keyFile('KEY').replace('= secret', '= old')}`);
    const store = await opened({ endpoint });
    expect(await failureOf(store.put('file', BYTES))).toMatchObject({ refusal: 'denied' });
    user.write('.aws/credentials', `[default]\n${keyFile('KEY')}`);
    await store.put('file', BYTES);
    expect(user.asked).toHaveLength(3);
  });

  it('of a web identity are fetched through the proxy, and again when they expire or are refused', async () => {
    const user = new AwsUser();
    const [sts, s3] = ['sts.xx-test-1.amazonaws.com', 'bucket.s3.xx-test-1.amazonaws.com'];
    let issued = 0;
    let refused = '';
    await user.behindProxy([sts, s3], ({ host, key }) => {
      if (host === sts) return stsAnswer('AssumeRoleWithWebIdentity', `ASIA${++issued}`);
      return key === refused ? s3Error(400, 'ExpiredToken') : {};
    });
    user.set({
      AWS_ROLE_ARN: ROLE,
      AWS_WEB_IDENTITY_TOKEN_FILE: user.write('token', 'of-the-pod'),
    });
    const store = await atAmazon();
    await store.put('a', BYTES);
    refused = 'ASIA1';
    await store.put('b', BYTES);
    const later = Date.now() + 2 * 3_600_000;
    vi.spyOn(Date, 'now').mockReturnValue(later);
    await store.put('c', BYTES);
    expect(String(user.asked[0]?.body)).toContain('WebIdentityToken=of-the-pod');
    expect(
      user.asked.flatMap(({ url, headers, key }) =>
        key ? `${url} ${headers['x-amz-security-token']}` : [],
      ),
    ).toEqual(['/a token-ASIA1', '/b token-ASIA1', '/b token-ASIA2', '/c token-ASIA3']);
  });

  it('of single sign-on are fetched through the proxy, after its token was renewed', async () => {
    const user = new AwsUser();
    const hosts = ['oidc.xx-other-1', 'portal.sso.xx-other-1', 'bucket.s3.xx-test-1'].map(
      (name) => `${name}.amazonaws.com`,
    );
    const roleCredentials = {
      accessKeyId: 'ASIASSO',
      secretAccessKey: 'secret',
      sessionToken: 'token',
      expiration: Date.now() + 3_600_000,
    };
    await user.behindProxy(hosts, () => ({
      body: JSON.stringify({ accessToken: 'renewed', expiresIn: 3_600, roleCredentials }),
    }));
    user.write(
      '.aws/config',
      '[default]\nsso_session = work\nsso_account_id = 123456789012\nsso_role_name = a+b\n[sso-session work]\nsso_region = xx-other-1\nsso_start_url = https://work.test/start\n',
    );
    const cached = { accessToken: 'old', refreshToken: 'r', clientId: 'c', clientSecret: 's' };
    user.write(
      `.aws/sso/cache/${crypto.createHash('sha1').update('work').digest('hex')}.json`,
      JSON.stringify({ ...cached, expiresAt: '2020-01-01T00:00:00Z' }),
    );
    await (await atAmazon()).put('file', BYTES);
    expect(user.asked.map(({ host }) => host)).toEqual(hosts);
    expect(user.asked.slice(1)).toMatchObject([
      {
        url: expect.stringContaining('role_name=a%2Bb'),
        headers: { 'x-amz-sso_bearer_token': 'renewed' },
      },
      { key: 'ASIASSO' },
    ]);
  });

  it('keep a node from starting if STS refuses, but not if it is away', async () => {
    const user = new AwsUser();
    const failure = (status: number, code: string) => ({
      status,
      body: `<ErrorResponse><Error><Code>${code}</Code><Message>${code}</Message></Error></ErrorResponse>`,
    });
    let answer: ReturnType<Service> = failure(403, 'AccessDenied');
    user.set({ AWS_ENDPOINT_URL_STS: await user.serve(() => answer), AWS_MAX_ATTEMPTS: '1' });
    user.write('.aws/credentials', `[own]\n${keyFile('AKIAOWN')}`);
    user.write('.aws/config', `[default]\nrole_arn = ${ROLE}\nsource_profile = own\n`);
    const endpoint = await user.serve(() => ({}));
    await expect(opened({ endpoint })).rejects.toThrow('AccessDenied');
    answer = failure(503, 'ServiceUnavailable');
    const store = await opened({ endpoint });
    expect(await failureOf(store.put('file', BYTES))).toMatchObject({ refusal: undefined });
    answer = stsAnswer('AssumeRole', 'ASIAROLE');
    await store.put('file', BYTES);
    expect(user.asked.slice(-2).map(({ key }) => key)).toEqual(['AKIAOWN', 'ASIAROLE']);
  });
});
