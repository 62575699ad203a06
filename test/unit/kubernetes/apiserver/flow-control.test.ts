// Tests API Priority and Fairness: how requests are classified, how seats are divided, which request runs next, and
// what happens under overload.

import t from 'tap'
import type { FetchRequest } from '../../../../lib/io/sockets/index.js'
import type { AuthorizationAttributes } from '../../../../lib/kubernetes/apiserver/authorization/authorizer.js'
import {
  defaultFlowSchemas,
  defaultPriorityLevels
} from '../../../../lib/kubernetes/apiserver/flowcontrol/default-configuration.js'
import { QueueSet, type SeatRequest } from '../../../../lib/kubernetes/apiserver/flowcontrol/fair-queuing.js'
import { matchesFlowSchema, sortByPrecedence } from '../../../../lib/kubernetes/apiserver/flowcontrol/flow-schemas.js'
import { RetryAfterTracker } from '../../../../lib/kubernetes/apiserver/flowcontrol/retry-after.js'
import { allocateSeats, computeSeatShares } from '../../../../lib/kubernetes/apiserver/flowcontrol/seat-allocation.js'
import { sliceMs } from '../../../../lib/kubernetes/apiserver/flowcontrol/share-thread-among-requests.js'
import { shuffleShard } from '../../../../lib/kubernetes/apiserver/flowcontrol/shuffle-sharding.js'
import type { ApiServer } from '../../../../lib/kubernetes/apiserver/index.js'
import type { FlowSchema, PriorityLevelConfiguration } from '../../../../lib/kubernetes/kinds/index.js'
import { type AnyActor, type Flow, sleep } from '../../../../lib/runtime/actor/index.js'
import { TestCluster } from './fixture-cluster.js'

const levels = defaultPriorityLevels as readonly PriorityLevelConfiguration[]
const names = levels.map(({ metadata }) => metadata.name ?? '')

t.test('each request matches the expected default FlowSchema', async t => {
  const schemas = sortByPrecedence(defaultFlowSchemas('') as readonly FlowSchema[])
  const none = { group: '', resource: '', subresource: '', namespace: '', name: '' }
  const lease = { ...none, group: 'coordination.k8s.io', resource: 'leases', namespace: 'kube-system', verb: 'update' }
  const pods = { ...none, resource: 'pods', namespace: 'default', verb: 'list' }
  const account = 'system:serviceaccount:kube-system:job-controller'
  const cases: readonly [schema: string, user: string, groups: string, AuthorizationAttributes][] = [
    ['exempt', 'root', 'system:masters', pods],
    ['probes', 'system:anonymous', 'system:unauthenticated', { ...none, verb: 'get', path: '/readyz' }],
    ['probes', 'system:anonymous', 'system:unauthenticated', { ...none, verb: 'get', path: '/livez/ping' }],
    ['catch-all', 'jane', '', { ...none, verb: 'get', path: '/readyz' }],
    ['system-leader-election', 'system:kube-scheduler', 'system:authenticated', lease],
    ['kube-scheduler', 'system:kube-scheduler', 'system:authenticated', { ...lease, verb: 'delete' }],
    [
      'system-node-high',
      'system:node:a',
      'system:nodes',
      { ...none, resource: 'nodes', subresource: 'status', verb: 'patch' }
    ],
    ['system-nodes', 'system:node:a', 'system:nodes', pods],
    ['kube-system-service-accounts', account, 'system:serviceaccounts', pods],
    ['service-accounts', 'system:serviceaccount:a:b', 'system:serviceaccounts', pods],
    ['global-default', 'jane', 'system:authenticated', pods]
  ]
  for (const [expected, name, groups, attributes] of cases) {
    const found =
      schemas.find(schema => matchesFlowSchema(schema, { name, groups: groups.split(' ') }, attributes)) ??
      schemas.at(-1)
    t.equal(
      found?.metadata.name,
      expected,
      `${name} ${attributes.verb} ${attributes.path ?? attributes.resource} matches the expected schema`
    )
  }
})

t.test('seats are divided among priority levels by their shares and their demand', async t => {
  const shares = computeSeatShares(levels)
  const seats = (peaks: Readonly<Record<string, number>>) => {
    const peakOf = (index: number): number => peaks[names[index] ?? ''] ?? 0
    const demands = shares.map((share, index) => ({ ...share, peak: peakOf(index), smoothed: peakOf(index) }))
    return Object.fromEntries(allocateSeats(demands).map((limit, index) => [names[index], limit]))
  }
  const nominal = Object.fromEntries(shares.map((share, index) => [names[index], share.nominal]))
  t.hasStrict(nominal, {
    exempt: 0,
    'catch-all': 13,
    'global-default': 49,
    'leader-election': 25,
    'node-high': 98,
    system: 74,
    'workload-low': 245
  })
  const busy = seats({ 'global-default': 400 })
  t.ok((busy['global-default'] ?? 0) > 300, 'a busy level borrows unused seats')
  t.ok((busy['leader-election'] ?? 0) >= 25, 'a level keeps the seats that it does not lend')
  const all = seats(Object.fromEntries(names.map(name => [name, name === 'exempt' ? 0 : 1000])))
  t.hasStrict(all, { 'catch-all': 13, 'global-default': 49, 'workload-low': 245 }, 'no level borrows when all are busy')
  t.hasStrict(
    seats({ exempt: 600, 'workload-low': 1000 }),
    { exempt: 600, 'workload-low': 24 },
    'exempt requests take precedence'
  )
})

t.test('a priority level dispatches queued requests fairly', async t => {
  let nowMs = 0
  const clock = {
    get nowMs() {
      return nowMs
    }
  }
  const newRequest = (flow: string, seats = 1): SeatRequest => ({ flow, seats, state: 'new' })
  const queuing = { queues: 64, handSize: 6, queueLengthLimit: 50 }
  t.test('a client with many requests does not starve another', async t => {
    const level = new QueueSet(clock, 4, queuing)
    const noisy = Array.from({ length: 250 }, () => newRequest('noisy'))
    const accepted = noisy.map(item => level.admit(item))
    t.ok(accepted.every(Boolean))
    const quiet = newRequest('quiet')
    t.ok(level.admit(quiet))
    t.equal(quiet.state, 'waiting')
    let turns = 0
    for (; quiet.state === 'waiting'; turns++) {
      nowMs += 3
      level.release(noisy.find(({ state }) => state === 'served') as SeatRequest)
    }
    t.ok(turns <= 7, `the quiet client is served after ${turns} of the 250 other requests`)
  })
  t.test('a full queue rejects requests, and a cancelled request leaves the queue', async t => {
    const level = new QueueSet(clock, 1, { queues: 1, handSize: 1, queueLengthLimit: 2 })
    const all = Array.from({ length: 4 }, () => newRequest('a'))
    t.strictSame(
      all.map(item => level.admit(item)),
      [true, true, true, false]
    )
    level.release(all[1] as SeatRequest) // This request's client has disconnected.
    t.strictSame(level.release(all[0] as SeatRequest), [all[2]])
    t.strictSame(level.release(all[2] as SeatRequest), [])
    t.ok(level.isIdle)
  })
  t.test(
    'a request that needs several seats waits for all of them, and smaller requests do not overtake it',
    async t => {
      const level = new QueueSet(clock, 4, { queues: 1, handSize: 1, queueLengthLimit: 9 })
      const [first, wide, last] = [newRequest('a', 2), newRequest('a', 4), newRequest('a')]
      for (const item of [first, wide, last]) level.admit(item)
      t.strictSame([first.state, wide.state, last.state], ['served', 'waiting', 'waiting'])
      level.release(first)
      t.strictSame([wide.state, last.state], ['served', 'waiting'])
      level.release(wide)
      t.equal(last.state, 'served')
      const huge = newRequest('a', 10)
      level.release(last)
      level.admit(huge)
      t.equal(huge.state, 'served', 'a request that is wider than the level runs when the level is idle')
    }
  )
  t.test('without queues, a request that finds no seat is rejected', async t => {
    const level = new QueueSet(clock, 1)
    t.strictSame([level.admit(newRequest('a')), level.admit(newRequest('b'))], [true, false])
  })
  const hand = shuffleShard('a', 128, 6)
  t.strictSame([new Set(hand).size, shuffleShard('a', 128, 6)], [6, hand])
  t.ok(hand.every(index => index >= 0 && index < 128))
})

t.test('Retry-After grows while many requests are rejected, and shrinks afterwards', async t => {
  const retry = new RetryAfterTracker()
  const delays = Array.from(
    { length: 12 },
    (_, second) => Array.from({ length: 40 }, () => retry.recordRejection(second * 1000)).at(-1) ?? 0
  )
  t.equal(delays[0], 1)
  t.ok((delays.at(-1) ?? 0) >= 4, delays.join())
  for (let second = 100; second < 200; second += 10) retry.recordRejection(second * 1000)
  t.equal(retry.recordRejection(300_000), 1)
})

t.test('requests are queued and rejected according to FlowSchema and PriorityLevelConfiguration objects', async t => {
  let isHeld = true
  function* fetch({ body }: FetchRequest): Flow<object> {
    while (isHeld) yield* sleep('monotonic', 5)
    const { uid } = JSON.parse(new TextDecoder().decode(body)).request
    const review = { kind: 'AdmissionReview', apiVersion: 'admission.k8s.io/v1', response: { uid, allowed: true } }
    return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(review)) }
  }
  const on = { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) }
  const cluster = await TestCluster.start({
    ports: { sockets: () => ({ name: 'sockets', init: () => null, on }) as AnyActor }
  })
  t.teardown(() => cluster.close())
  const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1'
  const schema = {
    metadata: { name: 'narrow' },
    spec: {
      matchingPrecedence: 50,
      priorityLevelConfiguration: { name: 'narrow' },
      rules: [
        {
          subjects: [{ kind: 'User', user: { name: 'system:kube-controller-manager' } }],
          resourceRules: [
            { verbs: ['*'], apiGroups: [''], resources: ['secrets'], namespaces: ['*'], clusterScope: true }
          ]
        }
      ]
    }
  }
  const created = await cluster.post(`${flowControl}/flowschemas`, schema)
  t.equal(created.status, 201)
  const condition = async () => (await cluster.get(`${flowControl}/flowschemas/narrow`)).body.status?.conditions?.[0]
  await cluster.until('the schema is dangling', async () => (await condition())?.status === 'True')
  t.match(await condition(), { type: 'Dangling', reason: 'NotFound', message: /"narrow" but there is no such object$/ })
  const level = (name: string, limited: object) => ({ metadata: { name }, spec: { type: 'Limited', limited } })
  const queuing = { queues: 1, handSize: 1, queueLengthLimit: 1 }
  const narrow = { nominalConcurrencyShares: 1, borrowingLimitPercent: 0, limitResponse: { type: 'Queue', queuing } }
  const wide = { nominalConcurrencyShares: 1_000_000, limitResponse: { type: 'Reject' } }
  const levelsPath = `${flowControl}/prioritylevelconfigurations`
  for (const item of [level('narrow', narrow), level('wide', wide)])
    t.equal((await cluster.post(levelsPath, item)).status, 201)
  await cluster.until('the schema is no longer dangling', async () => (await condition())?.status === 'False')
  const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] }]
  const clientConfig = { url: 'https://127.0.0.1:9443/' }
  const webhook = {
    name: 'slow.example.com',
    clientConfig,
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    rules,
    timeoutSeconds: 30
  }
  const configurations = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
  await cluster.post(configurations, { metadata: { name: 'slow' }, webhooks: [webhook] })
  const gate = cluster.servers[0]?.components.flowControl
  const create = (name: string) =>
    cluster.post('/api/v1/namespaces/default/secrets', { metadata: { name } }, 'control-0/controller-manager')
  const first = create('first')
  await cluster.until('the first request has the seat', () => gate?.stateOf('narrow')?.seatsInUse === 1)
  const second = create('second')
  await cluster.until('the second request is queued', () => gate?.stateOf('narrow')?.waiting === 1)
  t.hasStrict(await create('third'), {
    status: 429,
    body: {
      reason: 'TooManyRequests',
      message: 'Too many requests, please try again later.',
      details: { retryAfterSeconds: 1 }
    }
  })
  t.hasStrict(
    await cluster.get('/api/v1/namespaces/default/secrets'),
    { status: 200 },
    'other priority levels are not affected'
  )
  isHeld = false
  t.hasStrict(await Promise.all([first, second]), [{ status: 201 }, { status: 201 }])
  await cluster.until('the level is idle', () => gate?.stateOf('narrow')?.isIdle === true)
})

t.test('an overloaded API server serves leader election first, and then alternates between users', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  await cluster.until('complete', () => cluster.facts('control-0/apiserver').complete === true)
  // Freeze the clock, so that it only advances by `costMs` for each request that starts.
  const { host } = cluster
  const { flowControl, authorization } = (cluster.servers[0] as ApiServer).components
  let nowMs = host.nowMs()
  host.nowMs = () => nowMs
  let costMs = sliceMs / 2
  const started: string[] = []
  const slow = {
    decide(user: { name: string }, { resource }: AuthorizationAttributes) {
      if (user.name.startsWith('system:kube-')) {
        nowMs += costMs
        started.push(`${user.name} ${resource}`)
      }
      return { decision: 'allow' }
    }
  }
  Object.assign(authorization, { authorizers: [slow] })
  const [manager, scheduler] = ['control-0/controller-manager', 'control-0/scheduler']
  const many = (count: number) =>
    Array.from({ length: count }, () => cluster.get('/api/v1/namespaces/default/pods/a', manager))
  const responses = await Promise.all([
    ...many(30),
    cluster.get('/api/v1/nodes/a', scheduler),
    cluster.get('/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/a', manager)
  ])
  t.strictSame(new Set(responses.map(({ status }) => status)), new Set([404]), 'all requests are served')
  t.ok(
    started.indexOf('system:kube-controller-manager leases') <= 3,
    'the Lease request waits for at most one time slice'
  )
  t.ok(started.indexOf('system:kube-scheduler nodes') <= 5, 'another user waits for at most one round')

  costMs = 5_000
  const rejected = (await Promise.all(many(12))).filter(({ status }) => status === 429)
  t.hasStrict(
    rejected[0]?.body,
    { details: { retryAfterSeconds: 1 } },
    'a request that would start too late is rejected early'
  )
  await cluster.until('the level is idle', () => flowControl.stateOf('workload-high')?.isIdle === true)
})
