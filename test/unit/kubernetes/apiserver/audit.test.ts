// Tests which requests the audit policy selects, and what the audit log records about them.

import t from 'tap'
import { legacyLine } from '../../../../lib/kubernetes/apiserver/audit/log-backend.js'
import { evaluateAuditPolicy } from '../../../../lib/kubernetes/apiserver/audit/policy.js'
import { type AuditPolicy, parseAuditPolicy } from '../../../../lib/kubernetes/apiserver/index.js'
import { type AnyActor, reject } from '../../../../lib/runtime/actor/index.js'
import { TestCluster } from './fixture-cluster.js'
import { requestOverHttps } from './fixture-send-https-request.js'

const head = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy' }

function policyOf(rules: readonly object[], overrides = {}): AuditPolicy {
  const parsed = parseAuditPolicy({ ...head, ...overrides, rules })
  if (!parsed.ok) throw new Error(parsed.faults.join('\n'))
  return parsed.policy
}

t.test('an invalid audit policy is reported with the path of the invalid field', async t => {
  for (const [value, expected] of [
    [undefined, 'apiVersion: must be audit.k8s.io/v1'],
    ['text', 'it: must be a map'],
    [{ ...head, rules: [] }, 'rules: there must be at least one'],
    [{ ...head, rules: [{}] }, 'rules[0].level: is missing'],
    [{ ...head, rules: [{ level: 'All' }] }, 'rules[0].level: must be None or Metadata or Request or RequestResponse'],
    [{ ...head, rules: [{ level: 'None', verb: 'get' }] }, 'rules[0].verb: is not known'],
    [{ ...head, rules: [{ level: 'None', omitStages: ['End'] }] }, /^rules\[0\]\.omitStages\[0\]: allowed stages are/],
    [{ ...head, rules: [{ level: 'None', nonResourceURLs: ['/a*b'] }] }, /wildcard/],
    [{ ...head, rules: [{ level: 'None', nonResourceURLs: ['a'] }] }, /must begin with/],
    [
      { ...head, rules: [{ level: 'None', nonResourceURLs: ['/a'], namespaces: ['b'] }] },
      /both resources and other URLs/
    ],
    [{ ...head, rules: [{ level: 'None', resources: [{ group: 'apps/v1' }] }] }, /^rules\[0\]\.resources\[0\]\.group/],
    [{ ...head, rules: [{ level: 'None', resources: [{ resourceNames: ['a'] }] }] }, /needs at least one of resources/]
  ] as const) {
    const parsed = parseAuditPolicy(value)
    const problems = parsed.ok ? [] : parsed.faults
    const isReported = problems.some(problem =>
      typeof expected === 'string' ? problem === expected : expected.test(problem)
    )
    t.ok(isReported, `${JSON.stringify(value)} gives the expected error among: ${problems}`)
  }
})

t.test('an audit rule matches by user, group, verb, namespace, resource and URL', async t => {
  const emptyAttributes = { group: '', resource: '', subresource: '', namespace: '', name: '' }
  const attributesFor = (verb: string, path: string) => {
    const [resource = '', subresource = ''] = path.split('/')
    return path.startsWith('/')
      ? { ...emptyAttributes, verb, path }
      : { ...emptyAttributes, verb, resource, subresource, namespace: 'shop', name: 'a' }
  }
  const bob = { name: 'bob', groups: ['staff', 'system:authenticated'] }
  for (const [rule, verb, path, matches] of [
    [{}, 'get', 'pods', true],
    [{ users: ['bob'] }, 'get', 'pods', true],
    [{ users: ['eve'] }, 'get', 'pods', false],
    [{ userGroups: ['staff'] }, 'get', '/healthz', true],
    [{ userGroups: ['guests'] }, 'get', 'pods', false],
    [{ verbs: ['get', 'list'] }, 'create', 'pods', false],
    [{ namespaces: ['shop'] }, 'get', 'pods', true],
    [{ namespaces: [''] }, 'get', 'pods', false],
    [{ namespaces: ['shop'] }, 'get', '/healthz', false],
    [{ resources: [{ group: '' }] }, 'get', 'pods', true],
    [{ resources: [{ group: 'apps' }] }, 'get', 'pods', false],
    [{ resources: [{ resources: ['pods'] }] }, 'get', 'pods/log', false],
    [{ resources: [{ resources: ['pods/log'] }] }, 'get', 'pods/log', true],
    [{ resources: [{ resources: ['pods/*'] }] }, 'get', 'pods/log', true],
    [{ resources: [{ resources: ['*/log'] }] }, 'get', 'pods/log', true],
    [{ resources: [{ resources: ['*'] }] }, 'get', 'pods/log', true],
    [{ resources: [{ resources: ['*/log'] }] }, 'get', 'pods', false],
    [{ resources: [{ resources: ['pods'], resourceNames: ['b'] }] }, 'get', 'pods', false],
    [{ nonResourceURLs: ['/healthz*'] }, 'get', '/healthz/ping', true],
    [{ nonResourceURLs: ['*'] }, 'get', '/version', true],
    [{ nonResourceURLs: ['/healthz'] }, 'get', '/healthz/ping', false],
    [{ nonResourceURLs: ['*'] }, 'get', 'pods', false]
  ] as const) {
    const policy = policyOf([{ level: 'Request', ...rule }])
    const { level } = evaluateAuditPolicy(policy, bob, attributesFor(verb, path))
    t.equal(
      level,
      matches ? 'Request' : 'None',
      `the rule ${JSON.stringify(rule)} gives the expected level for ${verb} ${path}`
    )
  }
})

const rotation = { bytesMax: 1, backupsMax: 0, ageMsMax: 0 }
const delivery = { mode: 'batch', waitingMax: 10_000, batchEventsMax: 10_000, batchWaitMs: 0 } as const

t.test('audit events have the same stages and fields as upstream', async t => {
  const lines: string[] = []
  let isFull = false
  const file = {
    name: 'named-files',
    init: () => undefined,
    on: {
      append: (_ctx: unknown, _state: unknown, { text }: { text: string }) => {
        if (isFull) return reject('io', 'no space left')
        for (const line of text.split('\n')) if (line !== '') lines.push(line)
        return undefined
      }
    }
  } as unknown as AnyActor
  const rules = [
    { level: 'None', users: ['system:apiserver'] },
    { level: 'Metadata', resources: [{ resources: ['secrets'] }] },
    { level: 'RequestResponse', omitManagedFields: true, omitStages: ['RequestReceived'] }
  ]
  const audit = { policy: policyOf(rules), log: { path: 'audit.log', rotation, format: 'json', delivery } } as const
  const cluster = await TestCluster.start({ settings: { audit }, ports: { 'named-files': () => file } })
  t.teardown(() => cluster.close())
  const takeEvents = async (count: number): Promise<any[]> => {
    await cluster.until(`${count} events`, () => lines.length >= count)
    await cluster.settle()
    return lines.splice(0).map(line => JSON.parse(line))
  }
  const secrets = '/api/v1/namespaces/default/secrets'
  await cluster.post(secrets, { metadata: { name: 'a' }, stringData: { word: 'hush' } })
  const [received, complete, ...none] = await takeEvents(2)
  t.strictSame(none, [])
  t.hasStrict(received, {
    stage: 'RequestReceived',
    verb: 'create',
    objectRef: { resource: 'secrets', namespace: 'default', apiVersion: 'v1' }
  })
  t.notOk(JSON.stringify(complete).includes('hush') || JSON.stringify(complete).includes(btoa('hush')))
  t.hasStrict(complete, {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    auditID: received.auditID,
    stage: 'ResponseComplete',
    requestURI: secrets,
    user: { username: 'system:root' },
    objectRef: { name: 'a' },
    responseStatus: { metadata: {}, code: 201 },
    annotations: { 'authorization.k8s.io/decision': 'allow' }
  })
  t.equal(complete.requestObject ?? complete.responseObject, undefined)

  await cluster.post('/api/v1/namespaces/default/configmaps', { metadata: { name: 'a' }, data: { k: 'v' } })
  const [created] = await takeEvents(1)
  t.match(created, {
    requestObject: { kind: 'ConfigMap', data: { k: 'v' } },
    responseObject: { metadata: { uid: /./ } }
  })
  t.equal(created.responseObject.metadata.managedFields, undefined)

  await cluster.patch(
    '/api/v1/namespaces/default/configmaps/a',
    'merge-patch+json',
    { data: { k: 'w' } },
    'worker-1/kube-proxy'
  )
  t.hasStrict(await takeEvents(1), [
    {
      user: { username: 'system:kube-proxy' },
      responseStatus: { status: 'Failure', reason: 'Forbidden', code: 403 },
      annotations: { 'authorization.k8s.io/decision': 'forbid' }
    }
  ])

  cluster.watch('/api/v1/configmaps?watch=1&timeoutSeconds=1')
  t.hasStrict(await takeEvents(2), [
    { stage: 'ResponseStarted', verb: 'watch' },
    { stage: 'ResponseComplete', verb: 'watch', responseStatus: { code: 200 } }
  ])

  isFull = true
  await cluster.get('/version')
  await cluster.until('the lost event is logged', () =>
    cluster.host.logged.some(({ event }) => event === 'audit events lost')
  )
  t.hasStrict(cluster.host.logged.find(({ event }) => event === 'audit events lost')?.fields, {
    count: 1,
    why: 'no space left'
  })
  t.match((await cluster.get('/metrics')).body, /apiserver_audit_error_total\{plugin="log"\} 1\n/)
})

t.test('the legacy format writes an event as one line of text', async t => {
  const event = {
    level: 'Metadata',
    auditID: 'a1',
    stage: 'ResponseComplete',
    requestURI: '/api/v1/namespaces/shop/pods',
    verb: 'list',
    user: { username: 'bob', groups: ['staff', 'system:authenticated'] },
    sourceIPs: ['127.0.0.1'],
    userAgent: 'kubectl',
    objectRef: { namespace: 'shop' },
    responseStatus: { code: 200 },
    requestReceivedTimestamp: '2026-01-31T12:00:00.120000Z'
  }
  t.equal(
    legacyLine(event),
    '2026-01-31T12:00:00.12Z AUDIT: id="a1" stage="ResponseComplete" ip="127.0.0.1" method="list" user="bob" ' +
      'groups="\\"staff\\",\\"system:authenticated\\"" as="<self>" asgroups="<lookup>" user-agent="kubectl" namespace="shop" ' +
      'uri="/api/v1/namespaces/shop/pods" response="200"'
  )
  const unauthenticatedEvent = {
    level: 'Metadata',
    requestReceivedTimestamp: '2026-01-31T12:00:00.000000Z',
    impersonatedUser: { username: 'eve', groups: [] }
  }
  t.match(
    legacyLine(unauthenticatedEvent),
    /^2026-01-31T12:00:00Z AUDIT: .* ip="<unknown>" .* groups="<none>" as="eve" asgroups="" .* response="<deferred>"$/
  )
})

t.test('in blocking-strict mode, a request fails if every attempt to call the audit webhook fails', async t => {
  const posts: any[] = []
  let status = 500
  const sockets = {
    name: 'sockets',
    init: () => undefined,
    on: {
      fetch: (_ctx: unknown, _state: unknown, { body, ...request }: { body: Uint8Array }) => {
        posts.push({ ...request, ...JSON.parse(Buffer.from(body).toString()) })
        return { status, headers: {}, body: new Uint8Array() }
      }
    }
  } as unknown as AnyActor
  const trust = { serverName: 'audit.example', caPem: 'those' }
  const server = {
    scheme: 'https',
    host: 'audit.example',
    port: 443,
    path: '/events',
    trust,
    authorization: 'Bearer me'
  } as const
  const truncation = { eventBytesMax: 4_000, batchBytesMax: 100_000 }
  const webhook = { server, retryMs: 1, delivery: { ...delivery, mode: 'blocking-strict', truncation } } as const
  const policy = policyOf([{ level: 'RequestResponse', resources: [{ resources: ['configmaps'] }] }])
  const cluster = await TestCluster.start({
    listen: true,
    settings: { audit: { policy, webhook } },
    ports: { sockets: () => sockets }
  })
  t.teardown(() => cluster.close())
  const path = '/api/v1/namespaces/default/configmaps'
  const create = async (name: string, value = 'v'): Promise<number> => {
    const { status } = await requestOverHttps(cluster, { path, body: { metadata: { name }, data: { value } } })
    return status
  }
  t.equal(await create('a'), 500, 'a request that cannot be audited fails')
  t.equal(posts.length, 5, 'the delivery was attempted five times')
  t.hasStrict(posts[0], { method: 'POST', path: '/events', headers: { authorization: 'Bearer me' }, trust })
  t.hasStrict(posts[0], {
    kind: 'EventList',
    apiVersion: 'audit.k8s.io/v1',
    items: [{ stage: 'RequestReceived', verb: 'create' }]
  })
  status = 200
  posts.length = 0
  t.equal(await create('a'), 201)
  t.strictSame(
    posts.flatMap(({ items }) => items.map(({ stage }: { stage: string }) => stage)),
    ['RequestReceived', 'ResponseComplete']
  )
  posts.length = 0
  t.equal(await create('b', 'long'.repeat(1_000)), 201)
  const [complete] = posts.at(-1).items
  t.hasStrict(complete, { stage: 'ResponseComplete', annotations: { 'audit.k8s.io/truncated': 'true' } })
  t.equal(complete.requestObject ?? complete.responseObject, undefined)
  t.match((await cluster.get('/metrics')).body, /apiserver_audit_error_total\{plugin="webhook"\} \d\n/)
})
