// Tests webhook authorization and its configuration file.

import t from 'tap'
import { parseAuthorizationConfig } from '../../../../../lib/kubernetes/apiserver/index.js'
import type { AnyActor } from '../../../../../lib/runtime/actor/index.js'
import { TestCluster } from '../fixture-cluster.js'
import { requestOverHttps } from '../fixture-send-https-request.js'

const webhook = {
  authorizedTTL: '5m',
  unauthorizedTTL: '30s',
  timeout: '3s',
  subjectAccessReviewVersion: 'v1',
  matchConditionSubjectAccessReviewVersion: 'v1',
  failurePolicy: 'NoOpinion',
  connectionInfo: { type: 'KubeConfigFile', kubeConfigFile: '/hook.yaml' },
  matchConditions: [{ expression: "!('system:authenticated' in request.groups) || has(request.resourceAttributes)" }]
}
const configFileOf = (...authorizers: readonly object[]) => ({
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AuthorizationConfiguration',
  authorizers
})

t.test('errors in an AuthorizationConfiguration name the invalid field', async t => {
  const configWith = (change: object) =>
    configFileOf({ type: 'Webhook', name: 'a', webhook: { ...webhook, ...change } })
  for (const [value, expectedError] of [
    [configFileOf(), /^authorizers: at least one/],
    [configFileOf({ type: 'ABAC', name: 'a' }), /^authorizers\[0\]\.type: must be/],
    [configFileOf({ type: 'RBAC' }), /\.name: is missing/],
    [
      configFileOf({ type: 'RBAC', name: 'a' }, { type: 'RBAC', name: 'b' }),
      /authorizers\[1\]\.type: RBAC is listed twice/
    ],
    [configFileOf({ type: 'RBAC', name: 'a', webhook }), /may only be specified when type=Webhook/],
    [configFileOf({ type: 'Webhook', name: 'a' }), /required when type=Webhook/],
    [configWith({ timeout: '31s' }), /webhook\.timeout: must be > 0s and <= 30s/],
    [configWith({ failurePolicy: undefined }), /failurePolicy: is missing/],
    [configWith({ connectionInfo: { type: 'KubeConfigFile', kubeConfigFile: 'a' } }), /must be an absolute path/],
    [configWith({ matchConditions: [{ expression: 'request.verb == "get"' }] }), /undefined field 'verb'/],
    [configWith({ matchConditions: [{ expression: 'request.user' }] }), /must evaluate to a bool/]
  ] as const) {
    const parsed = parseAuthorizationConfig(value)
    const errors = parsed.ok ? [] : parsed.faults
    t.ok(
      errors.some(text => expectedError.test(text)),
      `one of the errors matches ${expectedError}: ${errors}`
    )
  }
  t.hasStrict(parseAuthorizationConfig(configWith({})), {
    ok: true,
    authorizers: [{ type: 'Webhook', timeoutMs: 3_000, allowedMs: 300_000 }]
  })
})

t.test('an authorization webhook can allow a request, deny it or defer to the next authorizer', async t => {
  const specs: any[] = []
  let status = 200
  const verdicts: Readonly<Record<string, object>> = {
    ann: { allowed: true, reason: 'she may' },
    bob: { allowed: false, denied: true, reason: 'he may not' }
  }
  const sockets = {
    name: 'sockets',
    init: () => undefined,
    on: {
      fetch: (_ctx: unknown, _state: unknown, { body }: { body: Uint8Array }) => {
        const { spec } = JSON.parse(Buffer.from(body).toString())
        specs.push(spec)
        return {
          status,
          headers: {},
          body: new TextEncoder().encode(JSON.stringify({ status: verdicts[spec.user] ?? { allowed: false } }))
        }
      }
    }
  } as unknown as AnyActor
  const server = {
    scheme: 'https',
    host: 'may.example',
    port: 443,
    path: '/',
    trust: { serverName: 'may.example' }
  } as const
  const parsed = parseAuthorizationConfig(
    configFileOf({ type: 'Webhook', name: 'a', webhook: { ...webhook, failurePolicy: 'Deny' } })
  )
  const [webhookAuthorizer] = parsed.ok ? parsed.authorizers : []
  if (webhookAuthorizer?.type !== 'Webhook') throw new Error('it is read')
  const users = ['ann', 'bob', 'eve'].map(name => ({ token: name, user: { name, groups: ['staff'] } }))
  const authorizers = [{ ...webhookAuthorizer, server }, { type: 'RBAC' }] as const
  const cluster = await TestCluster.start({
    listen: true,
    listedTokens: users,
    settings: { authorizers },
    ports: { sockets: () => sockets }
  })
  t.teardown(() => cluster.close())
  const requestAs = (name: string, path: string, options: { body?: object; headers?: Record<string, string> } = {}) =>
    requestOverHttps(cluster, {
      ...options,
      path,
      client: null,
      headers: { authorization: `Bearer ${name}`, ...options.headers }
    })
  specs.length = 0

  const path = '/api/v1/namespaces/default/configmaps'
  t.hasStrict(await requestAs('ann', `${path}?labelSelector=a%3Db,!c&fieldSelector=metadata.name%3Dx`), { status: 200 })
  t.hasStrict(specs, [
    {
      user: 'ann',
      groups: ['staff', 'system:authenticated'],
      resourceAttributes: {
        verb: 'list',
        version: 'v1',
        resource: 'configmaps',
        namespace: 'default',
        fieldSelector: { requirements: [{ key: 'metadata.name', operator: 'In', values: ['x'] }] },
        labelSelector: {
          requirements: [
            { key: 'a', operator: 'In', values: ['b'] },
            { key: 'c', operator: 'DoesNotExist' }
          ]
        }
      }
    }
  ])
  t.match(await requestAs('bob', path), { status: 403, body: { message: /in the namespace "default": he may not$/ } })
  t.match(await requestAs('eve', path), { status: 403, body: { message: /cannot list resource "configmaps"/ } })
  const reviewCount = specs.length
  for (const name of ['ann', 'bob', 'eve']) await requestAs(name, path)
  t.equal(specs.length, reviewCount + 1, 'decisions of the webhook are cached')

  t.hasStrict(await requestAs('ann', path, { body: { metadata: { name: 'a' } } }), { status: 201 })
  t.match(
    await requestAs('ann', path, { headers: { 'impersonate-user': 'bob' } }),
    { status: 403, body: { message: /he may not$/ } },
    'ann may impersonate bob, and the request is then denied as bob'
  )
  const review = { spec: { resourceAttributes: { verb: 'get', resource: 'pods' } } }
  const reviews = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews'
  t.hasStrict((await requestAs('ann', reviews, { body: review })).body, {
    status: { allowed: true, reason: 'she may' }
  })
  const role = { metadata: { name: 'all' }, rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }] }
  t.hasStrict(
    await requestAs('ann', '/apis/rbac.authorization.k8s.io/v1/clusterroles', { body: role }),
    { status: 201 },
    'the webhook can allow privilege escalation'
  )

  const before = specs.length
  t.hasStrict(await requestAs('eve', '/version'), { status: 200 }, 'RBAC allows the request for /version')
  t.equal(specs.length, before, 'the webhook is not called for a request that fails its match conditions')
  status = 400
  t.hasStrict(
    await requestAs('ann', '/api/v1/secrets'),
    { status: 403 },
    'the request is denied when the webhook fails'
  )
})
