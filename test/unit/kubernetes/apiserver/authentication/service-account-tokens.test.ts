// Tests which bearer tokens are valid, how pods receive service account tokens, and how third parties can verify those
// tokens.

import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from 'node:crypto'
import { connect } from 'node:http2'
import { text } from 'node:stream/consumers'
import t from 'tap'
import { parseTokenFile } from '../../../../../bin/settings/token-file.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start({
  listen: true,
  listedTokens: parseTokenFile('ann-token,ann,7,"devs,ops"\r\n'),
  settings: { bootstrapTokens: true }
})
const pki = cluster.pki
if (pki === undefined) throw new Error('no certificates')
const sessionWithoutCertificate = connect(`https://127.0.0.1:${cluster.port}`, { ca: pki.caPem })
afterFile(() => {
  sessionWithoutCertificate.destroy()
  cluster.close()
})

const issuer = 'https://kubernetes.default.svc.cluster.local'
const base = '/api/v1/namespaces/default'
const encodeSegment = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
const decodeClaims = (token: string): any => JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString())

async function request(
  path: string,
  token: string,
  body?: string
): Promise<{ status: number; type: string; body: any }> {
  const method = body === undefined ? 'GET' : 'POST'
  const stream = sessionWithoutCertificate.request(
    { ':method': method, ':path': path, authorization: `Bearer ${token}` },
    { endStream: body === undefined }
  )
  const head = new Promise<Record<string, unknown>>(resolve => stream.on('response', resolve))
  if (body !== undefined) stream.end(body)
  const headers = await head
  return {
    status: Number(headers[':status']),
    type: String(headers['content-type']),
    body: JSON.parse(await text(stream))
  }
}

async function authenticate(token: string): Promise<string | number> {
  const { status, body } = await request('/apis/authentication.k8s.io/v1/selfsubjectreviews', token, '{}')
  return status === 201 ? body.status.userInfo.username : status
}

async function issueToken(spec: object, account = 'default'): Promise<string> {
  const { status, body } = await cluster.post(`${base}/serviceaccounts/${account}/token`, { spec })
  if (status !== 201) throw new Error(body.message)
  return body.status.token
}

await cluster.createDefaultServiceAccount()
const valid = await issueToken({})
const claims = decodeClaims(valid)
const key = createPrivateKey(pki.server.keyPem)
const now = claims.iat as number

const signToken = (header: object, body: object, signingKey: KeyObject = key): string => {
  const head = `${encodeSegment(header)}.${encodeSegment(body)}`
  return `${head}.${sign('sha256', Buffer.from(head), { key: signingKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}
const tokenWith = (change: object, kubernetesClaims: object = {}): string =>
  signToken(
    { alg: 'ES256' },
    { ...claims, ...change, 'kubernetes.io': { ...claims['kubernetes.io'], ...kubernetesClaims } }
  )

t.test('a valid token authenticates its user, and any other token gets 401', async t => {
  const [head, body, signature] = valid.split('.') as [string, string, string]
  const staleReference = { name: 'default', uid: 'another' }
  const username = 'system:serviceaccount:default:default'
  const rows: readonly (readonly [what: string, token: string, who: string | number])[] = [
    ['an issued token is accepted', valid, username],
    ['the same token is accepted again from the cache', valid, username],
    ['a token that the test signs with the key of the server is accepted', tokenWith({}), username],
    ['a small clock skew is tolerated', tokenWith({ nbf: now + 30, exp: now - 30 }), username],
    ['an expired token is rejected', tokenWith({ exp: now - 61 }), 401],
    ['a token that is not valid yet is rejected', tokenWith({ nbf: now + 600 }), 401],
    ['a token from another issuer is rejected', tokenWith({ iss: 'https://elsewhere' }), 401],
    ['a token for another audience is rejected', tokenWith({ aud: ['vault'] }), 401],
    ['a token of a recreated service account is rejected', tokenWith({}, { serviceaccount: staleReference }), 401],
    ['a token bound to a deleted pod is rejected', tokenWith({}, { pod: staleReference }), 401],
    ['a token bound to a deleted Secret is rejected', tokenWith({}, { secret: staleReference }), 401],
    ['a token bound to a deleted node is rejected', tokenWith({}, { node: staleReference }), 401],
    [
      'a token signed by another cluster is rejected',
      signToken({ alg: 'ES256' }, claims, generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey),
      401
    ],
    ['alg: none', `${encodeSegment({ alg: 'none' })}.${body}.`, 401],
    [
      'a token with alg none is rejected even if it has a signature',
      `${encodeSegment({ alg: 'none' })}.${body}.${signature}`,
      401
    ],
    [
      'a token with altered claims is rejected',
      `${head}.${encodeSegment({ ...claims, sub: 'system:admin' })}.${signature}`,
      401
    ],
    ['a token without a signature is rejected', `${head}.${body}`, 401],
    ['a token with a fourth segment is rejected', `${valid}.${signature}`, 401],
    ['a token with base64 padding is rejected', `${valid}==`, 401],
    ['a token with empty segments is rejected', '..', 401],
    ['a token whose claims are not a JSON object is rejected', signToken({ alg: 'ES256' }, { toJSON: () => 'x' }), 401],
    [
      'a token that names no service account is rejected',
      signToken({ alg: 'ES256' }, { iss: issuer, aud: [issuer], exp: now + 60, nbf: now }),
      401
    ],
    ['an oversized token is rejected', 'x'.repeat(20_000), 401],
    ['a token from the static token file is accepted', 'ann-token', 'ann'],
    ['a prefix of a static token is rejected', 'ann-toke', 401]
  ]
  for (const [title, token, expected] of rows) t.equal(await authenticate(token), expected, title)
})

t.test('a bootstrap token is accepted only if a valid Secret matches it', async t => {
  const secret = '0123456789abcdef'
  const validData = { 'token-id': 'abcdef', 'token-secret': secret, 'usage-bootstrap-authentication': 'true' }
  const rows: readonly (readonly [what: string, data: object, who: string | number, type?: string])[] = [
    ['a token with a matching Secret is accepted', validData, 'system:bootstrap:abcdef'],
    [
      'a token that expires in the future is accepted',
      { ...validData, expiration: '2999-01-01T00:00:00Z' },
      'system:bootstrap:abcdef'
    ],
    [
      'a token with extra bootstrapper groups is accepted',
      { ...validData, 'auth-extra-groups': 'system:bootstrappers:a,system:bootstrappers:b' },
      'system:bootstrap:abcdef'
    ],
    ['an expired token is rejected', { ...validData, expiration: '2020-01-01T00:00:00Z' }, 401],
    ['a token with a malformed expiration time is rejected', { ...validData, expiration: 'soon' }, 401],
    ['a token with the wrong token-secret is rejected', { ...validData, 'token-secret': 'fedcba9876543210' }, 401],
    ['a token with the wrong token-id is rejected', { ...validData, 'token-id': 'fedcba' }, 401],
    [
      'a token that is not enabled for authentication is rejected',
      { ...validData, 'usage-bootstrap-authentication': 'false' },
      401
    ],
    [
      'a token with groups outside system:bootstrappers is rejected',
      { ...validData, 'auth-extra-groups': 'system:masters' },
      401
    ],
    ['a token whose Secret has another type is rejected', validData, 401, 'Opaque']
  ]
  const secrets = '/api/v1/namespaces/kube-system/secrets'
  for (const [title, stringData, expected, type = 'bootstrap.kubernetes.io/token'] of rows) {
    await cluster.post(secrets, { metadata: { name: 'bootstrap-token-abcdef' }, type, stringData })
    t.equal(await authenticate(`abcdef.${secret}`), expected, title)
    await cluster.remove(`${secrets}/bootstrap-token-abcdef`)
  }
  t.equal(await authenticate(`abcdef.${secret}`), 401, 'the token is rejected after its Secret is deleted')
})

t.test('a token becomes invalid when its bound object or service account is deleted', async t => {
  const createWithBoundToken = async (
    plural: string,
    kind: string,
    body: object
  ): Promise<[path: string, token: string]> => {
    const created = await cluster.post(`${base}/${plural}`, body)
    const { name, uid } = created.body.metadata
    return [`${base}/${plural}/${name}`, await issueToken({ boundObjectRef: { apiVersion: 'v1', kind, name, uid } })]
  }
  const pod = { metadata: { name: 'holder' }, spec: { containers: [{ name: 'c', image: 'i' }] } }
  await cluster.post(`${base}/serviceaccounts`, { metadata: { name: 'brief' } })
  const rows = [
    await createWithBoundToken('pods', 'Pod', pod),
    await createWithBoundToken('secrets', 'Secret', { metadata: { name: 'holder' } }),
    [`${base}/serviceaccounts/brief`, await issueToken({}, 'brief')] as const
  ]
  for (const [path, token] of rows) {
    t.type(await authenticate(token), 'string', path)
    t.equal((await cluster.remove(path, { gracePeriodSeconds: 0 })).status, 200)
    t.equal(await authenticate(token), 401, path)
  }
})

t.test('only the default token of a pod has its lifetime extended to a year', async t => {
  const { body } = await cluster.post(`${base}/pods`, {
    metadata: { name: 'long' },
    spec: { containers: [{ name: 'c', image: 'i' }] }
  })
  const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name: 'long', uid: body.metadata.uid }
  const year = 365 * 24 * 3600
  const rows: readonly (readonly [spec: object, seconds: number, warned: boolean])[] = [
    [{ expirationSeconds: 3607, boundObjectRef }, year, true],
    [{ expirationSeconds: 3607 }, 3607, false],
    [{ expirationSeconds: 3600, boundObjectRef }, 3600, false],
    [{ expirationSeconds: 3607, boundObjectRef, audiences: ['vault'] }, 3607, false]
  ]
  for (const [spec, seconds, hasWarnAfter] of rows) {
    const { exp, iat, 'kubernetes.io': own } = decodeClaims(await issueToken(spec))
    t.strictSame([exp - iat, own.warnafter], [seconds, hasWarnAfter ? iat + 3607 : undefined], JSON.stringify(spec))
  }
})

t.test('admission mounts the service account token into a pod unless automounting is disabled', async t => {
  await cluster.post(`${base}/serviceaccounts`, { metadata: { name: 'quiet' }, automountServiceAccountToken: false })
  const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount'
  const own = { name: 'own', mountPath: mountPath }
  const rows: readonly (readonly [what: string, spec: object, mounts: readonly string[], volumes: number])[] = [
    [
      'the token is mounted in every container, including init containers',
      { initContainers: [{ name: 'i', image: 'i' }] },
      ['i: api', 'c: api'],
      1
    ],
    ['the pod can disable automounting', { automountServiceAccountToken: false }, ['c:'], 0],
    ['the service account can disable automounting', { serviceAccountName: 'quiet' }, ['c:'], 0],
    [
      'the setting of the pod overrides that of the service account',
      { serviceAccountName: 'quiet', automountServiceAccountToken: true },
      ['c: api'],
      1
    ],
    [
      'an existing mount at the token path is kept',
      { containers: [{ name: 'c', image: 'i', volumeMounts: [own] }], volumes: [{ name: 'own', emptyDir: {} }] },
      ['c: own'],
      1
    ],
    [
      'an existing kube-api-access volume is reused',
      { volumes: [{ name: 'kube-api-access-x', emptyDir: {} }] },
      ['c: api'],
      1
    ]
  ]
  for (const [title, spec, mounts, volumes] of rows) {
    const pod = { metadata: { generateName: 'p-' }, spec: { containers: [{ name: 'c', image: 'i' }], ...spec } }
    const { body } = await cluster.post(`${base}/pods`, pod)
    const containers = [...(body.spec.initContainers ?? []), ...body.spec.containers]
    const actualMounts = containers.map(({ name, volumeMounts = [] }) =>
      [`${name}:`, ...volumeMounts.map((item: any) => item.name.replace(/^kube-api-access-.+/, 'api'))].join(' ')
    )
    t.strictSame([actualMounts, (body.spec.volumes ?? []).length], [mounts, volumes], title)
  }
  const { body } = await cluster.post(`${base}/pods`, {
    metadata: { name: 'plain' },
    spec: { containers: [{ name: 'c', image: 'i' }] }
  })
  const [{ name, projected }] = body.spec.volumes
  t.match(name, /^kube-api-access-[a-z0-9]{5}$/)
  t.strictSame(body.spec.containers[0].volumeMounts, [{ name, readOnly: true, mountPath: mountPath }])
  t.strictSame(projected, {
    defaultMode: 420,
    sources: [
      { serviceAccountToken: { expirationSeconds: 3607, path: 'token' } },
      { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
      {
        downwardAPI: { items: [{ path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } }] }
      }
    ]
  })
})

t.test('a third party can verify a token with the OIDC discovery document and the JWKS', async t => {
  const discovery = await request('/.well-known/openid-configuration', valid)
  t.hasStrict(discovery, {
    status: 200,
    type: 'application/json',
    body: { issuer, id_token_signing_alg_values_supported: ['ES256'] }
  })
  t.equal(discovery.body.jwks_uri, `https://127.0.0.1:${cluster.port}/openid/v1/jwks`)
  const { type, body } = await request('/openid/v1/jwks', valid)
  t.equal(type, 'application/jwk-set+json')
  const [head, payload, signature] = valid.split('.') as [string, string, string]
  const { kid } = JSON.parse(Buffer.from(head, 'base64url').toString())
  const jwk = body.keys.find((item: any) => item.kid === kid)
  const verificationKey = { key: createPublicKey({ key: jwk, format: 'jwk' }), dsaEncoding: 'ieee-p1363' as const }
  t.ok(verify('sha256', Buffer.from(`${head}.${payload}`), verificationKey, Buffer.from(signature, 'base64url')))
  for (const path of ['/.well-known/other', '/openid/v1', '/openid'])
    t.equal((await cluster.get(path)).status, 404, path)
})

t.test('the token file parser accepts common CSV variants and reports the line of an error', async t => {
  const ann = { token: 't', user: { name: 'ann', uid: '1', groups: [] as string[] } }
  const rows: readonly (readonly [text: string, expected: readonly object[] | RegExp])[] = [
    ['', []],
    ['\n\r\n', []],
    ['t,ann,1', [ann]],
    ['\uFEFFt,ann,1\r\n', [ann]],
    ['"t","ann","1"\r', [ann]],
    ['t,ann,1,devs\n', [{ ...ann, user: { ...ann.user, groups: ['devs'] } }]],
    ['t,ann,1,"devs,ops",more\n', [{ ...ann, user: { ...ann.user, groups: ['devs', 'ops'] } }]],
    ['t,ann,1,\nu,bob,\n', [ann, { token: 'u', user: { name: 'bob', groups: [] } }]],
    ['"t""1,2",ann,1', [{ ...ann, token: 't"1,2' }]],
    [',nobody,1\nt,ann,1', [ann]],
    ['t,ann', /^line 1: there must be at least 3 columns \(token, user name, user uid\), found 2$/],
    ['t,ann,1\n\nu', /^line 3: .* found 1$/],
    ['t,"ann,1', /^line 1: a quote is out of place$/],
    ['t,ann,1\nt,a"b,1', /^line 2: a quote is out of place$/],
    ['t,"ann"x,1', /^line 1: a quote is out of place$/]
  ]
  for (const [file, expected] of rows) {
    if (expected instanceof RegExp) t.throws(() => parseTokenFile(file), { message: expected }, JSON.stringify(file))
    else t.strictSame(parseTokenFile(file), expected, JSON.stringify(file))
  }
})
