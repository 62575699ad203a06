// Tests authentication that is delegated to an OpenID Connect provider, a token webhook or an authenticating proxy.

import { createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import t from 'tap'
import { makeAuthority, makeLeaf } from '../../../../../lib/io/crypto/node/x509/index.js'
import { userOfClaims } from '../../../../../lib/kubernetes/apiserver/authentication/oidc/claims.js'
import { type IssuerSettings, parseAuthenticationConfig } from '../../../../../lib/kubernetes/apiserver/index.js'
import type { AnyActor } from '../../../../../lib/runtime/actor/index.js'
import { TestCluster } from '../fixture-cluster.js'
import { requestOverHttps } from '../fixture-send-https-request.js'

const issuer = { url: 'https://login.example', audiences: ['kabuki'] }
const usernameMapping = { claim: 'sub', prefix: '' }

const configFileOf = (jwt: object, overrides: object = {}) => ({
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AuthenticationConfiguration',
  jwt: [{ issuer, claimMappings: { username: usernameMapping }, ...jwt }],
  ...overrides
})

function parseIssuer(jwt: object): IssuerSettings {
  const parsed = parseAuthenticationConfig(configFileOf(jwt))
  if (!parsed.ok) throw new Error(parsed.faults.join('\n'))
  return parsed.configuration.issuers[0] as IssuerSettings
}

t.test('errors in an AuthenticationConfiguration name the invalid field', async t => {
  const withMappings = (claimMappings: object) =>
    configFileOf({ claimMappings: { username: usernameMapping, ...claimMappings } })
  for (const [value, expectedError] of [
    [{}, /^apiVersion: must be apiserver\.config\.k8s\.io\/v1$/],
    [
      configFileOf({ issuer: { ...issuer, url: 'http://login.example' } }),
      /^jwt\[0\]\.issuer\.url: must be an https URL/
    ],
    [configFileOf({ issuer: { ...issuer, url: 'https://me@login.example' } }), /issuer\.url: must be an https URL/],
    [
      configFileOf({ issuer: { ...issuer, discoveryURL: 'https://login.example/' } }),
      /discoveryURL: must be different from URL/
    ],
    [configFileOf({ issuer: { ...issuer, audiences: [] } }), /audiences: at least one/],
    [configFileOf({ issuer: { ...issuer, audiences: ['a', 'b'] } }), /audienceMatchPolicy: must be MatchAny/],
    [configFileOf({ claimMappings: {} }), /claimMappings\.username: claim or expression is required/],
    [withMappings({ username: { claim: 'sub' } }), /username\.prefix: is required/],
    [withMappings({ username: { claim: 'sub', expression: 'claims.sub' } }), /can't both be set/],
    [withMappings({ username: { expression: 'claims.' } }), /username\.expression: compilation failed/],
    [withMappings({ username: { expression: 'claims.email' } }), /claims\.email_verified must be used/],
    [
      withMappings({ extra: [{ key: 'foo', valueExpression: '"a"' }] }),
      /extra\[0\]\.key: must be a domain-prefixed path/
    ],
    [withMappings({ extra: [{ key: 'a.k8s.io/foo', valueExpression: '"a"' }] }), /are reserved/],
    [
      configFileOf({ userValidationRules: [{ expression: 'user.name == ""' }] }),
      /userValidationRules\[0\]\.expression: .*undefined field 'name'/
    ],
    [configFileOf({ roles: [] }), /jwt\[0\]\.roles: is not known/],
    [
      configFileOf({}, { anonymous: { enabled: false, conditions: [{ path: '/livez' }] } }),
      /anonymous\.conditions: enabled should be/
    ]
  ] as const) {
    const parsed = parseAuthenticationConfig(value)
    const errors = parsed.ok ? [] : parsed.faults
    t.ok(
      errors.some(text => expectedError.test(text)),
      `one of the errors matches ${expectedError}: ${errors}`
    )
  }
})

t.test('JWT claims are mapped to a user, or rejected if they fail validation', async t => {
  const claims = {
    sub: 'ann',
    email: 'ann@example.org',
    email_verified: true,
    roles: ['dev', 'ops'],
    jti: 'one',
    org: { id: 7 }
  }
  const withMappings = (claimMappings: object, overrides: object = {}) => ({
    claimMappings: { username: usernameMapping, ...claimMappings },
    ...overrides
  })
  for (const [jwt, change, expected] of [
    [{}, {}, { name: 'ann', groups: [], extra: { 'authentication.kubernetes.io/credential-id': ['JTI=one'] } }],
    [
      withMappings({ username: { claim: 'sub', prefix: 'x:' }, groups: { claim: 'roles', prefix: 'r:' } }),
      {},
      { name: 'x:ann', groups: ['r:dev', 'r:ops'] }
    ],
    [withMappings({ groups: { claim: 'sub', prefix: '' } }), {}, { groups: ['ann'] }],
    [withMappings({ username: { claim: 'email', prefix: '' } }), { email_verified: false }, 'email not verified'],
    [withMappings({ username: { expression: 'claims.sub + "@" + string(claims.org.id)' } }), {}, { name: 'ann@7' }],
    [withMappings({ groups: { expression: 'claims.roles.filter(r, r != "ops")' } }), {}, { groups: ['dev'] }],
    [withMappings({ uid: { expression: 'string(claims.org.id)' } }), {}, { uid: '7' }],
    [
      withMappings({ extra: [{ key: 'example.org/org', valueExpression: 'string(claims.org.id)' }] }),
      {},
      { extra: { 'example.org/org': ['7'] } }
    ],
    [{}, { sub: undefined }, 'no username'],
    [withMappings({ username: { expression: 'claims.nobody' } }), {}, 'no such key: nobody'],
    [{ claimValidationRules: [{ claim: 'hd', requiredValue: 'example.org' }] }, {}, 'required claim hd'],
    [{ claimValidationRules: [{ expression: 'claims.org.id < 7', message: 'too late' }] }, {}, 'too late'],
    [
      { userValidationRules: [{ expression: "!user.username.startsWith('system:')", message: 'reserved' }] },
      { sub: 'system:a' },
      'reserved'
    ]
  ] as const) {
    const mapUser = () => userOfClaims(parseIssuer(jwt), { ...claims, ...change })
    if (typeof expected === 'string') t.throws(mapUser, { message: expected })
    else t.hasStrict(mapUser(), expected, JSON.stringify(jwt))
  }
})

const encodeSegment = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

function signToken(key: KeyObject, kid: string, claims: object, alg = 'RS256'): string {
  const text = `${encodeSegment({ alg, kid })}.${encodeSegment({ iss: issuer.url, aud: 'kabuki', exp: Date.now() / 1000 + 600, ...claims })}`
  const signature =
    alg === 'none' ? '' : sign('sha256', Buffer.from(text), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')
  return `${text}.${signature}`
}

t.test('the server authenticates OIDC tokens, webhook tokens and proxy headers over HTTPS', async t => {
  const [oldKeyPair, newKeyPair] = [
    generateKeyPairSync('rsa', { modulusLength: 2048 }),
    generateKeyPairSync('ec', { namedCurve: 'P-256' })
  ]
  const jwkOf = (key: KeyObject, kid: string) => ({
    ...createPublicKey(key.export({ type: 'pkcs8', format: 'pem' })).export({ format: 'jwk' }),
    kid
  })
  let keys = [jwkOf(oldKeyPair.privateKey, 'old')]
  const reviews: any[] = []
  const respondTo = (path: string, body: Uint8Array): object => {
    if (path === '/.well-known/openid-configuration') return { issuer: issuer.url, jwks_uri: `${issuer.url}/keys` }
    if (path === '/keys') return { keys }
    const review = JSON.parse(Buffer.from(body).toString())
    reviews.push(review)
    const authenticated = review.spec.token === 'hooked'
    return {
      status: { authenticated, user: authenticated ? { username: 'bob', groups: ['staff'], extra: { a: ['b'] } } : {} }
    }
  }
  const sockets = {
    name: 'sockets',
    init: () => undefined,
    on: {
      fetch: (_ctx: unknown, _state: unknown, { path, body }: { path: string; body: Uint8Array }) => ({
        status: 200,
        headers: {},
        body: new TextEncoder().encode(JSON.stringify(respondTo(path, body)))
      })
    }
  } as unknown as AnyActor
  const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 600_000) }
  const authority = makeAuthority(validity)
  const issueProxyCertificate = (commonName: string) =>
    makeLeaf(authority, { commonName, organizations: ['system:masters'], hosts: [] }, validity)
  const server = {
    scheme: 'https',
    host: 'who.example',
    port: 443,
    path: '/review',
    trust: { serverName: 'who.example' }
  } as const
  const cluster = await TestCluster.start({
    listen: true,
    ports: { sockets: () => sockets },
    settings: {
      authentication: { issuers: [parseIssuer({})], anonymity: { isAllowed: true, paths: ['/livez'] } },
      tokenWebhook: { server, version: 'v1', keptMs: 60_000 },
      proxies: {
        caPem: authority.certPem,
        allowedNames: ['gate'],
        userHeaders: ['X-Remote-User'],
        uidHeaders: [],
        groupHeaders: ['X-Remote-Group'],
        extraPrefixes: ['X-Remote-Extra-']
      }
    }
  })
  t.teardown(() => cluster.close())
  const path = '/apis/authentication.k8s.io/v1/selfsubjectreviews'
  const authenticate = async (
    headers: Record<string, string>,
    client: { certPem: string; keyPem: string } | null = null
  ): Promise<any> => {
    const { status, body } = await requestOverHttps(cluster, { path, body: {}, headers, client })
    return status === 201 ? body.status.userInfo : status
  }
  const authenticateToken = (token: string) => authenticate({ authorization: `Bearer ${token}` })

  t.hasStrict(await authenticateToken(signToken(oldKeyPair.privateKey, 'old', { sub: 'ann' })), {
    username: 'ann',
    groups: ['system:authenticated']
  })
  for (const [title, token] of [
    ['a token signed with another key is rejected', signToken(newKeyPair.privateKey, 'old', { sub: 'ann' }, 'ES256')],
    ['an unsigned token is rejected', signToken(oldKeyPair.privateKey, 'old', { sub: 'ann' }, 'none')],
    ['a token for another audience is rejected', signToken(oldKeyPair.privateKey, 'old', { sub: 'ann', aud: 'other' })],
    ['an expired token is rejected', signToken(oldKeyPair.privateKey, 'old', { sub: 'ann', exp: 5 })],
    [
      'a token that is not valid yet is rejected',
      signToken(oldKeyPair.privateKey, 'old', { sub: 'ann', nbf: Date.now() / 1000 + 3600 })
    ]
  ] as const)
    t.equal(await authenticateToken(token), 401, title)
  keys = [jwkOf(newKeyPair.privateKey, 'fresh')]
  cluster.host.nowMs = () => performance.now() + 10_000
  t.hasStrict(
    await authenticateToken(signToken(newKeyPair.privateKey, 'fresh', { sub: 'eve' }, 'ES256')),
    { username: 'eve' },
    'the server picks up the rotated keys of the issuer'
  )

  reviews.length = 0
  for (let times = 0; times < 2; times++)
    t.hasStrict(await authenticateToken('hooked'), {
      username: 'bob',
      groups: ['staff', 'system:authenticated'],
      extra: { a: ['b'] }
    })
  t.match(
    reviews,
    [{ kind: 'TokenReview', apiVersion: 'authentication.k8s.io/v1', spec: { audiences: [/./] } }],
    'the webhook receives a TokenReview that lists the audiences'
  )

  const asAnn = { 'x-remote-user': 'ann', 'x-remote-group': 'dev', 'x-remote-extra-acme.com%2Fproject': 'p' }
  t.hasStrict(await authenticate(asAnn, issueProxyCertificate('gate')), {
    username: 'ann',
    groups: ['dev', 'system:authenticated'],
    extra: { 'acme.com/project': ['p'] }
  })
  t.equal(
    await authenticate(asAnn, issueProxyCertificate('stranger')),
    401,
    'a proxy certificate whose name is not allowed authenticates no user'
  )
  t.equal(await authenticate(asAnn), 401)
  t.hasStrict(
    await authenticate(asAnn, cluster.pki?.admin),
    { username: 'kubernetes-admin' },
    'proxy headers are ignored with an ordinary client certificate'
  )

  t.hasStrict(await requestOverHttps(cluster, { path: '/livez', client: null }), { status: 200 })
  t.hasStrict(
    await requestOverHttps(cluster, { path: '/version', client: null }),
    { status: 401 },
    'anonymous requests are allowed only on the configured path'
  )
})
