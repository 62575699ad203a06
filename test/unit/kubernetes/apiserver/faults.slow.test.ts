// Tests API fault rules: which requests they match, when they fire, and how each effect appears to HTTPS and actor
// clients.

import { once } from 'node:events'
import { connect } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { RuleCounter, ruleCounterAddress } from '../../../../lib/faults/index.js'
import type { ApiRule } from '../../../../lib/kubernetes/apiserver/index.js'
import { ask } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { TestCluster, type TestWatch } from './fixture-cluster.js'
import { requestOverHttps } from './fixture-send-https-request.js'

const cluster = await TestCluster.start({ listen: true })
cluster.startServer(1)
await cluster.until('both servers are ready', () =>
  ['control-0', 'control-1'].every(name => cluster.facts(`${name}/apiserver`).complete === true)
)
const counter = new RuleCounter({ countsMissed: true })
cluster.host.start(ruleCounterAddress, counter.actor)
afterFile(() => cluster.close())

const path = '/api/v1/namespaces/default/configmaps'
const admin = 'kubernetes-admin'
const component = 'control-9/apiserver' // This component has all permissions.
let ruleCount = 0
let ruleId = ''

/** Sleeps between polls, because some waits take a second and the fixture's `until` would busy-wait. */
const until = (description: string, condition: () => boolean): Promise<void> =>
  cluster.until(description, () => condition() || sleep(10, false))

async function tell(type: string, body: object): Promise<void> {
  cluster.host.dispatcher.deliver({
    kind: 'tell',
    from: 'root/test',
    to: ruleCounterAddress,
    incarnation: 0,
    id: 0,
    type,
    body,
    count: 0
  })
  cluster.host.scheduleDrain()
  await cluster.settle()
}
const enforce = (...rules: Omit<ApiRule, 'id'>[]): Promise<void> => {
  ruleId = `api-${++ruleCount}`
  const withIds = rules.map((rule, at) => ({ ...rule, id: at === 0 ? ruleId : `${ruleId}-${at}` }))
  return tell('enforce', { rules: withIds, apiservers: ['control-0/apiserver', 'control-1/apiserver'] })
}
const waitUntilHeld = (count: number): Promise<void> =>
  until(`${count} held`, () => counter.counts[ruleId]?.held === count)
const create = (name: string) => requestOverHttps(cluster, { path, body: { metadata: { name } } })
const store = (name: string) => cluster.post(path, { metadata: { name } })
const isStored = async (name: string): Promise<boolean> => (await cluster.get(`${path}/${name}`)).status === 200
/**
 * Closes the watches, then sends a request from each client actor, because an actor reports a closed watch only when it
 * next runs.
 */
async function close(...watches: TestWatch[]): Promise<void> {
  for (const each of watches) each.close()
  for (const from of [component, 'root/test']) await cluster.get('/version', from)
}
const fail = (code: number) => ({ is: 'fail', code }) as const

/** Adds a test whose rules are removed when it ends. */
function test(title: string, body: (t: Test) => Promise<void>): void {
  t.test(title, async t => {
    t.teardown(() => enforce())
    await body(t)
  })
}

test("an injected failure returns upstream's Status and stores nothing", async t => {
  const denied = `configmaps is forbidden: User "${admin}" cannot create resource "configmaps" in API group "" in the namespace "default"`
  for (const [code, body] of [
    [403, { reason: 'Forbidden', message: denied }],
    [409, { reason: 'Conflict', details: { name: 'refused', kind: 'configmaps' } }],
    [429, 'Too many requests, please try again later.\n'],
    [500, { reason: 'InternalError' }],
    [503, { reason: 'ServiceUnavailable' }],
    [504, { reason: 'Timeout', message: 'Timeout: request did not complete within the allotted timeout' }]
  ] as const) {
    await enforce({ user: admin, effect: fail(code) })
    t.hasStrict(await create('refused'), { status: code, body })
    t.equal(
      (await requestOverHttps(cluster, { path })).status,
      code === 409 ? 200 : code,
      'a read fails too, except with 409'
    )
  }
  t.equal(await isStored('refused'), false)
  await enforce({ effect: { is: 'fail', code: 429, retryAfterSeconds: 7 } })
  t.hasStrict(await cluster.get(path, component), { status: 429, body: { details: { retryAfterSeconds: 7 } } })
  const watch = cluster.watch(`${path}?watch=true`, { from: component })
  await until('the watch is rejected', () => watch.rejection?.status === 429)
})

test('a fault rule matches only requests that satisfy all its conditions', async t => {
  const deployment = '/apis/apps/v1/namespaces/shop/deployments/web'
  const table: readonly [Omit<ApiRule, 'id' | 'effect'>, string, boolean][] = [
    [{}, path, true],
    [{ user: 'system:apiserver' }, path, true],
    [{ user: 'ann' }, path, false],
    [{ group: 'system:masters' }, path, true],
    [{ group: 'devs' }, path, false],
    [{ from: [component] }, path, true],
    [{ from: ['control-9'] }, path, true],
    [{ from: ['control-9/scheduler'] }, path, false],
    [{ verbs: ['get', 'list'] }, path, true],
    [{ verbs: ['get'] }, path, false],
    [{ resource: 'deployments', namespace: 'shop', name: 'web' }, deployment, true],
    [{ resource: 'deployments.apps' }, deployment, true],
    [{ resource: 'deployments.other' }, deployment, false],
    [{ resource: 'deployments' }, `${deployment}/status`, false],
    [{ resource: 'deployments.apps/status' }, `${deployment}/status`, true],
    [{ resource: 'deployments/*' }, `${deployment}/scale`, true],
    [{ resource: 'deployments/*' }, deployment, false],
    [{ resource: 'pods,deployments' }, deployment, true],
    [{ resource: '-leases,-events' }, deployment, true],
    [{ resource: '-leases,-deployments' }, deployment, false],
    [{ resource: 'deployments/*,-deployments/status' }, `${deployment}/status`, false],
    [{ name: 'w*' }, deployment, true],
    [{ name: 'w?' }, deployment, false],
    [{ namespace: 'default' }, deployment, false],
    [{ name: 'db' }, deployment, false],
    [{ name: 'a' }, `${path}?fieldSelector=metadata.name=a`, true],
    [{}, '/apis/apps/v1', false],
    [{}, '/readyz', false]
  ]
  for (const [rule, requestPath, isAffected] of table) {
    await enforce({ ...rule, effect: fail(500) })
    t.equal(
      (await cluster.get(requestPath, component)).status === 500,
      isAffected,
      `the rule ${JSON.stringify(rule)} matches ${requestPath} only if expected`
    )
  }
  await enforce({ name: 'named', effect: fail(500) })
  t.strictSame(
    [(await create('named')).status, (await create('unnamed')).status],
    [500, 201],
    'a rule matches the name in the body of a create'
  )
  await enforce({ name: 'web-?????', effect: fail(500) })
  const generate = async (generateName: string) =>
    (await requestOverHttps(cluster, { path, body: { metadata: { generateName } } })).status
  t.strictSame(
    [await generate('web-'), await generate('web-a-')],
    [500, 201],
    'a rule matches a name that is yet to be generated'
  )
  await enforce({ effect: fail(500) })
  t.equal((await cluster.get(path)).status, 200, "kabuki's own tools are not affected")
  t.equal((await cluster.get(path, 'worker-1/stranger')).status, 403, 'authorization runs before fault rules')
  t.strictSame(counter.counts, { [ruleId]: { hits: 0, held: 0 } })
})

test('the fault options `nth`, `times` and `share` select which requests fail, counting across all API servers', async t => {
  const statuses = async (...rules: Omit<ApiRule, 'id'>[]): Promise<string> => {
    await enforce(...rules)
    let all = ''
    for (let at = 0; at < 12; at++) {
      const { status } = await cluster.request({ method: 'GET', path }, component, at % 2)
      all += status === 200 ? '.' : status % 10
    }
    return all
  }
  const effect = fail(500)
  t.equal(await statuses({ times: 3, effect }), '000.........')
  t.equal(counter.counts[ruleId]?.hits, 3)
  t.equal(await statuses({ nth: 3, effect }), '..0.........')
  t.equal(await statuses({ nth: 3, times: 2, effect }), '..00........')
  t.equal(await statuses({ times: 1, effect }, { times: 2, effect: fail(503) }), '033.........')
  const pattern = await statuses({ share: 0.5, seed: 1, effect })
  t.match(pattern, /0\.|\.0/)
  t.equal(await statuses({ share: 0.5, seed: 1, effect }), pattern)
  t.not(await statuses({ share: 0.5, seed: 2, effect }), pattern)
})

test('the `lose` fault drops the response to a write, but the write is stored', async t => {
  await enforce({ effect: { is: 'lose', by: 'timeout' } })
  t.hasStrict(await create('lost-1'), { status: 504, body: { reason: 'Timeout' } })
  await enforce({ effect: { is: 'lose', by: 'reset' } })
  await t.rejects(create('lost-2'), { code: 'ECONNRESET' })
  await t.rejects(cluster.post(path, { metadata: { name: 'lost-3' } }, component), /down: connection reset/)
  for (const name of ['lost-1', 'lost-2', 'lost-3']) t.ok(await isStored(name), name)
})

for (const at of ['before', 'after'] as const)
  test(`a request is held ${at} its commit`, async t => {
    await enforce({ effect: { is: 'wait', at } })
    const creating = create(`held-${at}`)
    await waitUntilHeld(1)
    t.equal(await isStored(`held-${at}`), at === 'after')
    await tell('release', { id: 'another' })
    t.equal(counter.counts[ruleId]?.held, 1)
    await tell('release', { id: ruleId })
    t.equal((await creating).status, 201)
    await waitUntilHeld(0)
    const late = requestOverHttps(cluster, {
      path: `${path}?timeout=200ms`,
      body: { metadata: { name: `late-${at}` } }
    })
    await cluster.host.withClockStopped(() => waitUntilHeld(1))
    t.hasStrict(await late, { status: 504, body: { reason: 'Timeout' } })
    t.equal(await isStored(`late-${at}`), at === 'after')
    await waitUntilHeld(0)
    const healed = create(`healed-${at}`)
    await waitUntilHeld(1)
    await enforce()
    t.equal((await healed).status, 201)
  })

for (const [effect, status, isCommitted] of [
  [fail(500), 500, false],
  [{ is: 'lose', by: 'timeout' }, 504, true],
  [{ is: 'wait', at: 'before' }, 200, false],
  [{ is: 'wait', at: 'after' }, 200, true]
] as const)
  test(`a rule with \`changes\` counts only writes that change something: ${JSON.stringify(effect)}`, async t => {
    const name = `changing-${ruleCount}`
    const put = (value: string, extra = {}, query = '') =>
      cluster.put(`${path}/${name}${query}`, { metadata: { name, ...extra }, data: { value } }, component)
    const stored = async (): Promise<string> => (await cluster.get(`${path}/${name}`)).body.data.value
    await enforce({ changes: true, nth: 2, effect })
    t.equal((await cluster.post(path, { metadata: { name }, data: { value: 'a' } }, component)).status, 201)
    const unchanged = [
      await cluster.post(path, { metadata: { name } }, component),
      await put('a'),
      await put('b', { resourceVersion: '1' }),
      await put('b', {}, '?dryRun=All'),
      await cluster.remove(`${path}/absent`, undefined, component)
    ]
    t.strictSame([unchanged.map(({ status }) => status), counter.counts[ruleId]?.hits], [[409, 200, 409, 200, 404], 0])
    const putting = put('b')
    await (effect.is === 'wait' ? waitUntilHeld(1) : putting)
    t.equal(await stored(), isCommitted ? 'b' : 'a')
    await tell('release', {})
    t.equal((await putting).status, status)
    t.strictSame([await stored(), counter.counts[ruleId]?.hits], [status === 500 ? 'a' : 'b', 1])
  })

test('a delayed request succeeds after the delay', async t => {
  await enforce({ effect: { is: 'wait', at: 'before', delayMs: 50 } })
  const startMs = performance.now()
  t.equal((await create('delayed')).status, 201)
  t.ok(performance.now() - startMs >= 50)
})

const namesOf = ({ items }: { items: { metadata: { name: string } }[] }): string[] =>
  items.map(({ metadata }) => metadata.name)

test('the `stale` fault serves a list with resourceVersion=0 from an older revision', async t => {
  await store('stale-gone')
  await store('stale-changed')
  const before = (await requestOverHttps(cluster, { path })).body
  await cluster.remove(`${path}/stale-gone`)
  await cluster.put(`${path}/stale-changed`, { metadata: { name: 'stale-changed' }, data: { a: 'b' } })
  await store('stale-new')
  await enforce({ effect: { is: 'stale', changes: 3 } })
  t.strictSame((await requestOverHttps(cluster, { path: `${path}?resourceVersion=0&limit=1` })).body, before)
  t.ok(
    namesOf((await requestOverHttps(cluster, { path })).body).includes('stale-new'),
    'a consistent list is not stale'
  )
  t.equal((await requestOverHttps(cluster, { path: '/api/v1/secrets?resourceVersion=0' })).status, 200)
  t.equal(counter.counts[ruleId]?.hits, 1)
  await enforce({ effect: { is: 'stale', revision: Number(before.metadata.resourceVersion) } })
  t.strictSame((await requestOverHttps(cluster, { path: `${path}?resourceVersion=0` })).body, before)
  await requestOverHttps(cluster, { path: '/api/v1/namespaces?resourceVersion=0' })
  t.equal(counter.counts[ruleId]?.hits, 1, 'a list that has not changed since the revision is not counted')
  const watch = cluster.watch(`${path}?watch=true&resourceVersion=${before.metadata.resourceVersion}`)
  await until('the watch delivers the missing changes', () => watch.events.length === 3)
  t.strictSame(watch.types, ['DELETED stale-gone', 'MODIFIED stale-changed', 'ADDED stale-new'])
  await close(watch)
})

async function watchFromNow(from = component, extra = ''): Promise<TestWatch> {
  const { resourceVersion } = (await cluster.get(path)).body.metadata
  const watch = cluster.watch(`${path}?watch=true&resourceVersion=${resourceVersion}${extra}`, { from })
  await cluster.settle()
  return watch
}

test('the `hold` fault withholds watch events, and `release` delivers all of them', async t => {
  const [early, unaffected] = [await watchFromNow(), await watchFromNow('root/test')]
  await enforce({ resource: 'configmaps', effect: { is: 'watch', how: 'hold' } })
  const later = await watchFromNow()
  await waitUntilHeld(2)
  for (const name of ['w1', 'w2']) await store(name)
  await until('the unaffected watch receives the events', () => unaffected.events.length === 2)
  t.strictSame([early.types, later.types], [[], []])
  await tell('release', {})
  await store('w3')
  await until('the released watches receive all events', () => early.events.length + later.events.length === 6)
  for (const each of [early, later])
    t.strictSame([each.types, each.ended], [['ADDED w1', 'ADDED w2', 'ADDED w3'], undefined])
  await close(early, later, unaffected)
})

test('a server confirms a rule only once it has applied the rule to the open watches', async t => {
  const { host } = cluster
  const watch = await watchFromNow()
  const rules = [{ id: 'slow', effect: { is: 'watch', how: 'hold' } }]
  await tell('enforce', { rules, apiservers: [] })
  host.dispatcher.setPaused(ruleCounterAddress, true)
  let confirmations = 0
  function* notify() {
    yield* ask('control-0/apiserver', 60_000, 'setFaults', { faults: { rules, counter: ruleCounterAddress } })
    confirmations++
  }
  // Both the counter and the server's supervisor send the rules.
  host.start('root/notifier', { name: 'notifier', init: ctx => [ctx.run(notify()), ctx.run(notify())], on: {} })
  await cluster.settle()
  t.equal(confirmations, 0)
  host.dispatcher.setPaused(ruleCounterAddress, false)
  host.scheduleDrain()
  await until('the server confirms the rule', () => confirmations === 2)
  await store('confirmed')
  await cluster.settle()
  t.strictSame(watch.types, [])
  await close(watch)
})

test('with overlapping `hold` faults, watch events are withheld until the last fault ends', async t => {
  const watch = await watchFromNow()
  const [short, long] = ['short', 'long'].map(id => ({ id, effect: { is: 'watch', how: 'hold' } }))
  const apiservers = ['control-0/apiserver']
  await tell('enforce', { rules: [short], apiservers })
  await tell('enforce', { rules: [short, long], apiservers })
  await until('both rules hold the watch', () => counter.counts.short?.held === 1 && counter.counts.long?.held === 1)
  await store('stacked-1')
  await tell('enforce', { rules: [long], apiservers })
  await store('stacked-2')
  t.strictSame(watch.types, [])
  await enforce()
  await until('the watch receives the events', () => watch.events.length === 2)
  t.strictSame([watch.types, watch.ended], [['ADDED stacked-1', 'ADDED stacked-2'], undefined])
  await close(watch)
})

test('a request that one fault rule delays is still subject to later rules', async t => {
  for (const changes of [false, true]) {
    await enforce(
      { user: admin, changes, effect: { is: 'wait', at: 'before', delayMs: 1 } },
      { user: admin, changes, effect: fail(500) }
    )
    t.equal((await create('hidden')).status, 500)
    await enforce(
      { user: admin, changes, effect: { is: 'wait', at: 'after', delayMs: 1 } },
      { user: admin, changes, effect: { is: 'lose', by: 'timeout' } }
    )
    t.equal((await create(`lost-${changes}`)).status, 504)
  }
})

test('a watch that overflows its buffer during a `hold` fault delivers the buffered events and then ends', async t => {
  const watch = await watchFromNow()
  await enforce({ effect: { is: 'watch', how: 'hold' } })
  await waitUntilHeld(1)
  const names = Array.from({ length: 20 }, (_, at) => `large-${at}`)
  for (const name of names) await cluster.post(path, { metadata: { name }, data: { large: 'x'.repeat(1_000_000) } })
  for (const name of names) await cluster.remove(`${path}/${name}`)
  await tell('release', {})
  await until('the watch ends', () => watch.ended !== undefined)
  t.strictSame([watch.types, watch.ended], [names.slice(0, 17).map(name => `ADDED ${name}`), 'end'])
})

test('a delayed watch delivers its events in order before it ends', async t => {
  await enforce({ effect: { is: 'watch', how: 'hold', delayMs: 50 } })
  const { watch, startMs } = await cluster.host.withClockStopped(async () => {
    const watch = await watchFromNow(component, '&timeoutSeconds=1&allowWatchBookmarks=true')
    await store('late-1')
    return { watch, startMs: cluster.host.nowMs() }
  })
  await until('the event arrives', () => watch.events.length > 0)
  t.ok(cluster.host.nowMs() - startMs >= 50)
  await waitUntilHeld(0)
  await until('the watch ends', () => watch.ended !== undefined)
  t.strictSame([watch.types, watch.ended], [['ADDED late-1', 'BOOKMARK'], 'end'])
})

test('a watch delivers nothing during a `silence` fault, and ends when the fault is removed', async t => {
  const [watch, leaving] = [await watchFromNow(), await watchFromNow()]
  await enforce({ effect: { is: 'watch', how: 'silence' } })
  await waitUntilHeld(2)
  await store('unheard')
  await close(leaving)
  await waitUntilHeld(1)
  await enforce()
  await until('the watch ends', () => watch.ended !== undefined)
  t.strictSame([watch.types, watch.ended], [[], 'end'])
})

test('a watch misses events during a `gap` fault, and ends with 410 when the fault is removed', async t => {
  const [watch, unchanged] = [
    await watchFromNow(),
    await watchFromNow(component, '&fieldSelector=metadata.name=none&allowWatchBookmarks=true')
  ]
  await enforce({ effect: { is: 'watch', how: 'gap' } })
  await waitUntilHeld(2)
  cluster.servers[0]?.sendBookmarks()
  for (const name of ['gap-1', 'gap-2']) await store(name)
  await cluster.get(path)
  t.strictSame(counter.counts[ruleId], { hits: 2, held: 2, missed: 1 })
  await enforce()
  await until('both watches end', () => watch.ended !== undefined && unchanged.ended !== undefined)
  t.strictSame([watch.events.map(({ type, object }) => [type, object.code]), watch.ended], [[['ERROR', 410]], 'end'])
})

test('the `expire` fault sends 410 only to watches that start before the given revision', async t => {
  const old = await watchFromNow()
  const before = Number((await store('compacted')).body.metadata.resourceVersion)
  await enforce({ effect: { is: 'watch', how: 'expire', before } })
  const from = (version: number | string) =>
    cluster.watch(`${path}?watch=true&resourceVersion=${version}`, { from: component })
  const [again, unaffected] = [from(before - 1), [from(before), from(0), from('')]]
  await store('heard')
  await until('the newer watches receive the event', () =>
    unaffected.every(({ types }) => types.includes('ADDED heard'))
  )
  for (const each of [old, again]) t.strictSame([each.events.at(-1)?.object.code, each.ended], [410, 'end'])
  await close(...unaffected)
})

for (const [how, ended, codes, resetCode] of [
  ['end', 'end', [], 0],
  ['reset', 'failed: reset', [], 2],
  ['expire', 'end', [410], 0]
] as const)
  test(`--watch ${how} affects both open and new watches`, async t => {
    const { caPem, admin } = cluster.pki as NonNullable<typeof cluster.pki>
    const session = connect(`https://127.0.0.1:${cluster.port}`, { ca: caPem, cert: admin.certPem, key: admin.keyPem })
    t.teardown(() => session.destroy())
    const stream = session.request({ ':path': `${path}?watch=true&fieldSelector=metadata.name=none` })
    let text = ''
    stream.on('data', chunk => (text += chunk)).on('error', () => undefined)
    const closed = new Promise(resolve => stream.on('close', resolve))
    await once(stream, 'response')
    await enforce({ times: 2, effect: { is: 'watch', how } })
    await closed
    t.strictSame([text === '' ? [] : [JSON.parse(text).object.code], stream.rstCode], [codes, resetCode])
    const later = await watchFromNow()
    await until('the new watch ends', () => later.ended !== undefined)
    t.strictSame([later.events.map(({ object }) => object.code), later.ended], [codes, ended])
    const third = await watchFromNow()
    await store(`after-${how}`)
    await until('a watch works once the rule is used up', () => third.events.length === 1)
    await close(third)
  })
