import t from 'tap'
import {
  ApiClient,
  type ApiRef,
  decodeWatchEvents,
  EventRecorder,
  Informer,
  isExpired,
  resources
} from '../../../../lib/kubernetes/client/index.js'
import type { ConfigMap, Event } from '../../../../lib/kubernetes/kinds/index.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { integerBelow } from '../../../../lib/runtime/std/index.js'
import { kindOfResource } from '../kinds/kind-lookup.js'
import { FakeStore, type FakeStoreEvent, fakeApiserver } from './fake-api.js'

const servers = ['control-0/apiserver', 'control-1/apiserver'] as unknown as ApiRef[]
const configMap = (
  name: string,
  value = ''
): { metadata: { namespace: string; name: string }; data: Record<string, string> } => ({
  metadata: { namespace: 'default', name },
  data: { value }
})

function startCluster(seed: number, count = 2): { world: World; history: FakeStore; apiservers: ApiRef[] } {
  const world = new World({ seed })
  const history = new FakeStore()
  const apiservers = servers.slice(0, count)
  for (const address of apiservers) world.start(address, fakeApiserver(history))
  world.run(50)
  return { world, history, apiservers }
}

t.test('the client creates, reads, updates, patches, lists and deletes objects', async t => {
  const { world, history, apiservers } = startCluster(1)
  const pending = world.client.run(function* (ctx) {
    const client = new ApiClient(ctx, { apiservers, fieldManager: 'test' })
    const { configMaps } = resources
    const created = yield* client.create(configMaps, configMap('a', '1'))
    if (!created.ok) throw new Error(created.error.message)
    const again = yield* client.create(configMaps, configMap('a'))
    const updated = yield* client.update(configMaps, { ...created.value, data: { value: '2' } })
    const stale = yield* client.update(configMaps, { ...created.value, data: { value: '3' } })
    const patched = yield* client.patch(configMaps, created.value.metadata, { data: { other: 'x' } })
    const partly = yield* client.patch(configMaps, created.value.metadata, {}, { responseFields: [] })
    const got = yield* client.get(configMaps, { namespace: 'default', name: 'a' })
    const missing = yield* client.get(configMaps, { namespace: 'default', name: 'b' })
    const listed = yield* client.list(configMaps, { namespace: 'default' })
    const deleted = yield* client.delete(configMaps, created.value.metadata, { preconditions: { uid: 'other' } })
    const gone = yield* client.delete(configMaps, created.value.metadata)
    return { created, again, updated, stale, patched, partly, got, missing, listed, deleted, gone }
  })
  t.ok(world.runUntil(() => pending.done, 5000))
  const result = pending.value
  t.hasStrict(result?.created, { ok: true, value: { metadata: { name: 'a' }, data: { value: '1' } } })
  t.hasStrict(result?.again, {
    ok: false,
    error: { reason: 'AlreadyExists', code: 409, retryable: false, definite: true }
  })
  t.hasStrict(result?.updated, { ok: true })
  t.hasStrict(result?.stale, { ok: false, error: { reason: 'Conflict' } })
  t.hasStrict(result?.patched, { ok: true, value: { data: { value: '2', other: 'x' } } })
  t.hasStrict(result?.got, { ok: true, value: { data: { value: '2', other: 'x' } } })
  t.hasStrict(result?.missing, { ok: false, error: { reason: 'NotFound' } })
  t.hasStrict(result?.listed, { ok: true, value: { items: [{ metadata: { name: 'a' } }] } })
  t.hasStrict(result?.deleted, { ok: false, error: { reason: 'Conflict' } })
  t.strictSame(result?.partly.ok && Object.keys(result.partly.value).sort(), ['apiVersion', 'kind', 'metadata'])
  t.strictSame(result?.gone, { ok: true, value: undefined })
  t.ok(history.requests.includes('POST /api/v1/namespaces/default/configmaps?fieldManager=test'))
})

t.test('the client fails over from a dead API server immediately and stays with the next one', async t => {
  const { world, history, apiservers } = startCluster(2)
  world.killThread('control-0/apiserver')
  const startMs = world.nowMs
  const pending = world.client.run(function* (ctx) {
    const client = new ApiClient(ctx, { apiservers })
    const first = yield* client.create(resources.configMaps, configMap('a'))
    const tookMs = ctx.nowMs
    return { first, tookMs, apiserver: client.connection.apiserver }
  })
  t.ok(world.runUntil(() => pending.done, 5000))
  t.equal(pending.value?.first.ok, true)
  t.equal(pending.value?.apiserver, 'control-1/apiserver')
  t.ok(world.nowMs - startMs < 100, 'even a write is retried immediately, because the failure is definite')
  t.equal(history.all(resources.configMaps).length, 1)
})

t.test('if the server dies before it responds, the client retries a read but not a write', async t => {
  const { world, history, apiservers } = startCluster(3)
  let lost = 0
  history.intercept = request => {
    if (!request.path.includes('configmaps') || lost >= 2) return undefined
    lost++
    // The server dies before it sends its response.
    world.at(world.nowMs, () => world.killThread('control-0/apiserver'))
    throw new Error('never answered')
  }
  const pending = world.client.run(function* (ctx) {
    const client = new ApiClient(ctx, { apiservers })
    return yield* client.create(resources.configMaps, configMap('a'))
  })
  t.ok(world.runUntil(() => pending.done, 60_000))
  t.hasStrict(pending.value, { ok: false, error: { definite: false, retryable: true } })
  t.equal(history.requests.filter(line => line.startsWith('POST')).length, 1)
  world.restart(() => true)
  world.run(world.nowMs + 100)
  lost = 1
  const read = world.client.run(function* (ctx) {
    const client = new ApiClient(ctx, { apiservers })
    return yield* client.list(resources.configMaps, {})
  })
  t.ok(world.runUntil(() => read.done, 60_000))
  t.hasStrict(read.value, { ok: true })
})

t.test('the client obeys Retry-After and stops retrying at its deadline', async t => {
  const { world, history, apiservers } = startCluster(4, 1)
  let rejectionsRemaining = 3
  const body = {
    kind: 'Status',
    status: 'Failure',
    code: 429,
    reason: 'TooManyRequests',
    details: { retryAfterSeconds: 1 }
  }
  history.intercept = () =>
    rejectionsRemaining-- > 0 ? { status: 429, body: new TextEncoder().encode(JSON.stringify(body)) } : undefined
  const call = (timeoutMs?: number) =>
    world.client.run(function* (ctx) {
      const client = new ApiClient(ctx, { apiservers })
      return yield* client.list(resources.configMaps, timeoutMs === undefined ? {} : { timeoutMs })
    })
  const startMs = world.nowMs
  const callWithoutTimeout = call()
  t.ok(world.runUntil(() => callWithoutTimeout.done, startMs + 60_000))
  t.hasStrict(callWithoutTimeout.value, { ok: true })
  t.ok(world.nowMs - startMs >= 3000 && world.nowMs - startMs < 3200)
  rejectionsRemaining = Number.POSITIVE_INFINITY
  const callWithTimeout = call(2500)
  t.ok(world.runUntil(() => callWithTimeout.done, world.nowMs + 60_000))
  t.hasStrict(callWithTimeout.value, { ok: false, error: { code: 429, retryable: true } })
  world.killThread('control-0/apiserver')
  const fromMs = world.nowMs
  const callToDeadServer = call(2000)
  t.ok(world.runUntil(() => callToDeadServer.done, fromMs + 60_000))
  t.hasStrict(callToDeadServer.value, { ok: false, error: { code: 0, reason: 'unreachable', definite: true } })
  t.ok(world.nowMs - fromMs <= 2100, 'the call ends within its timeout')
})

interface ObservedEvent {
  readonly type: 'add' | 'update' | 'delete'
  readonly name: string
  readonly revision: number
  readonly known: boolean
}

function startInformer(
  world: World,
  apiservers: readonly ApiRef[],
  observed: ObservedEvent[]
): { informer: Informer<ConfigMap> | undefined } {
  const holder: { informer?: Informer<ConfigMap>; lists: number } = { lists: 0 }
  world.client.perform(ctx => {
    // Without a back-off, the informer meets many more failures.
    const client = new ApiClient(ctx, { apiservers, skipsBackOff: true })
    const informer = new Informer<ConfigMap>(ctx, client, { resource: resources.configMaps })
    const record = (type: ObservedEvent['type'], { metadata }: ConfigMap, isFinalStateKnown = true): void =>
      void observed.push({
        type,
        name: metadata.name ?? '',
        revision: Number(metadata.resourceVersion),
        known: isFinalStateKnown
      })
    informer.addHandler({
      add: object => record('add', object),
      update: (old, object) => (old === object ? undefined : record('update', object)),
      listed: () => holder.lists++,
      delete: (object, isFinalStateKnown) => record('delete', object, isFinalStateKnown)
    })
    informer.start()
    holder.informer = informer
  })
  return holder
}

const toObservedEvent = ({ type, revision, object }: FakeStoreEvent): ObservedEvent => ({
  type: type === 'ADDED' ? 'add' : type === 'MODIFIED' ? 'update' : 'delete',
  name: object.metadata.name ?? '',
  revision,
  known: true
})

/** Schedules random creates, updates and deletions until `untilMs`. They are written directly to the fake store. */
function churn(world: World, history: FakeStore, untilMs: number): void {
  const names = ['a', 'b', 'c', 'd', 'e']
  for (let ms = world.nowMs; ms < untilMs; ms += 5 + integerBelow(world.random, 30)) {
    const name = names[integerBelow(world.random, names.length)] as string
    const deletes = world.random() < 0.3
    world.at(ms, () => {
      const key = `/configmaps/default/${name}`
      const old = history.objects.get(key)
      const metadata = old?.metadata ?? { namespace: 'default', name, uid: history.uid() }
      const next = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { at: String(ms) } }
      if (!deletes) history.write(key, next as never, old)
      else if (old !== undefined) history.write(key, undefined, old)
      for (const ref of history.apiservers) world.client.tell(ref as Ref<{ changed(): void }>, 'changed')
    })
  }
}

t.test('an informer sees every event once and in order while apiservers die and streams fail', async t => {
  for (let seed = 10; seed < 20; seed++) {
    const { world, history, apiservers } = startCluster(seed)
    const observed: ObservedEvent[] = []
    const holder = startInformer(world, apiservers, observed)
    churn(world, history, 10_000)
    for (let ms = 300; ms < 9000; ms += 200 + integerBelow(world.random, 600)) {
      const victim = apiservers[integerBelow(world.random, 2)] as string
      world.at(ms, () => world.killThread(victim))
      world.at(ms + 1 + integerBelow(world.random, 400), () => world.restart(() => true))
    }
    world.at(9500, () => world.restart(() => true))
    world.run(25_000)
    const { informer } = holder
    t.equal(holder.lists, 1, `seed ${seed}: the informer lists once and then only watches`)
    const first = observed.findIndex(({ type }) => type !== 'add' || history.events.length === 0)
    const from = observed[Math.max(0, first)]?.revision ?? 0
    const expected = history.events.filter(({ revision }) => revision >= from).map(toObservedEvent)
    t.strictSame(
      observed.filter(({ revision }) => revision >= from),
      expected,
      `seed ${seed}: the observed events equal the written events`
    )
    t.strictSame(
      [...(informer?.store.values() ?? [])].map(({ metadata }) => metadata.resourceVersion).sort(),
      history
        .all(resources.configMaps)
        .map(({ metadata }) => metadata.resourceVersion)
        .sort()
    )
  }
})

t.test(
  'after 410 Expired an informer relists and reaches the latest state without duplicate or stale events',
  async t => {
    for (let seed = 30; seed < 40; seed++) {
      const { world, history, apiservers } = startCluster(seed)
      const observed: ObservedEvent[] = []
      const holder = startInformer(world, apiservers, observed)
      churn(world, history, 10_000)
      for (let ms = 300; ms < 9000; ms += 500 + integerBelow(world.random, 900)) {
        world.at(ms, () => {
          for (const address of apiservers) world.killThread(address)
        })
        world.at(ms + 200, () => {
          history.compact() // After the compaction, a watch can no longer deliver the events that the informer missed.
          world.restart(() => true)
        })
      }
      world.at(11_000, () => {
        for (const address of apiservers) world.killThread(address)
        for (const [key, object] of [...history.objects])
          if (object.metadata.name !== 'a') history.write(key, undefined, object)
        history.compact()
        world.restart(() => true)
      })
      world.run(30_000)
      t.ok(holder.lists > 3, `seed ${seed}: the informer lists more than three times (actual: ${holder.lists})`)
      const last = new Map<string, ObservedEvent>()
      for (const event of observed) {
        const before = last.get(event.name)
        const ordered =
          before === undefined || event.revision > before.revision || (event.type === 'delete' && !event.known)
        if (!ordered) t.fail(`seed ${seed}: ${JSON.stringify(before)} must not be followed by ${JSON.stringify(event)}`)
        const isNew = before === undefined || before.type === 'delete'
        if ((event.type === 'add') !== isNew)
          t.fail(`seed ${seed}: ${event.type} of ${event.name} must not follow ${before?.type}`)
        last.set(event.name, event)
      }
      const alive = [...last.values()].filter(({ type }) => type !== 'delete').map(({ revision }) => String(revision))
      t.strictSame(
        alive.sort(),
        history
          .all(resources.configMaps)
          .map(({ metadata }) => metadata.resourceVersion)
          .sort(),
        `seed ${seed}: the final state of the informer matches the store`
      )
    }
  }
)

t.test('an informer merges deltas, ignores a duplicate delta, and asks for whole objects after a gap', async t => {
  const { world, history, apiservers } = startCluster(4, 1)
  const key = '/configmaps/default/a'
  history.write(key, { apiVersion: 'v1', kind: 'ConfigMap', ...configMap('a') } as never, undefined)
  const observed: ObservedEvent[] = []
  const [firstHolder, secondHolder] = [startInformer(world, apiservers, observed), startInformer(world, apiservers, [])]
  world.run(world.nowMs + 100)
  /** Adds a key to the ConfigMap, and makes the server send the delta the given number of times. */
  const add = (name: string, times: number): void => {
    const old = history.objects.get(key) as ConfigMap
    const { metadata } = history.write(key, { ...old, data: { ...old.data, [name]: '' } } as never, old as never)
    const event = { type: 'MODIFIED', object: { metadata, data: { [name]: '' } }, since: old.metadata.resourceVersion }
    const stored = history.events.at(-1) as FakeStoreEvent
    const text = times === 0 ? '' : stored.text
    Object.assign(stored, { text, deltaText: `${JSON.stringify(event)}\n`.repeat(times) })
    for (const ref of history.apiservers) world.client.tell(ref as Ref<{ changed(): void }>, 'changed')
    world.run(world.nowMs + 100)
  }
  const states = () =>
    [firstHolder, secondHolder].map(({ informer, lists }) => [lists, informer?.store.get('default/a')?.data])
  add('b', 1)
  add('c', 2)
  t.strictSame(states(), Array(2).fill([1, { value: '', b: '', c: '' }]))
  add('d', 0)
  add('e', 1)
  t.strictSame(states(), Array(2).fill([1, { value: '', b: '', c: '', d: '', e: '' }]))
  t.strictSame(
    observed.map(({ revision }) => revision),
    [101, 102, 103, 105]
  )
})

t.test('a metadata-only informer lists in pages and fails over from a paused API server', async t => {
  const { world, history, apiservers } = startCluster(50)
  for (let i = 0; i < 1203; i++) {
    const object = { apiVersion: 'v1', kind: 'ConfigMap', ...configMap(`c${i}`) }
    history.write(`/configmaps/default/c${i}`, object as never, undefined)
  }
  let informer: Informer<ConfigMap> | undefined
  world.client.perform(ctx => {
    informer = new Informer<ConfigMap>(ctx, new ApiClient(ctx, { apiservers }), {
      resource: resources.configMaps,
      metadataOnly: true,
      indexers: { last: ({ metadata }) => [metadata.name?.slice(-1) ?? ''] }
    })
    informer.start()
  })
  t.ok(world.runUntil(() => informer?.synced === true, 5000))
  t.equal(informer?.store.size, 1203)
  t.equal(history.requests.filter(line => line.startsWith('GET')).length, 3)
  const object = informer?.store.get('default/c7')
  t.strictSame(Object.keys(object ?? {}), ['apiVersion', 'kind', 'metadata'])
  t.ok(Object.isFrozen(object?.metadata))
  t.equal(informer?.store.byIndex('last', '7').length, 120)

  world.machine('control-0').thread('control-0/apiserver').pause()
  world.run(world.nowMs + 100)
  history.write(
    '/configmaps/default/late',
    { apiVersion: 'v1', kind: 'ConfigMap', ...configMap('late') } as never,
    undefined
  )
  world.client.tell('control-1/apiserver' as Ref<{ changed(): void }>, 'changed')
  t.ok(
    world.runUntil(() => informer?.store.get('default/late') !== undefined, world.nowMs + 50_000),
    'the connection is given up after 45 s, and the informer lists at the other server'
  )
})

t.test('isExpired recognizes the reasons Expired, Gone and compacted', async t => {
  for (const reason of ['Expired', 'Gone', 'compacted']) {
    t.ok(isExpired({ reason, code: 0, message: '', retryable: true, definite: true, status: {} as never }))
  }
})

t.test('the event recorder counts repeated events, combines similar ones, and limits their rate', async t => {
  const { world, history, apiservers } = startCluster(60)
  let recorder: EventRecorder | undefined
  const objectRef = { apiVersion: 'v1', kind: 'Pod', namespace: 'default', name: 'web', uid: 'u1' }
  world.client.perform(ctx => {
    recorder = new EventRecorder(ctx, new ApiClient(ctx, { apiservers }), { component: 'tester' })
    for (let i = 0; i < 3; i++) recorder.event(objectRef, 'Normal', 'Pulled', 'same words')
    for (let i = 0; i < 14; i++) recorder.event(objectRef, 'Warning', 'Failed', `attempt ${i}`)
    for (let i = 0; i < 30; i++) recorder.event({ ...objectRef, name: 'noisy' }, 'Normal', 'Tick', 'tock')
  })
  world.run(world.nowMs + 2000)
  const events = history.all<Event>(resources.events)
  t.hasStrict(
    events.find(({ reason }) => reason === 'Pulled'),
    { count: 3, type: 'Normal', source: { component: 'tester' }, involvedObject: objectRef }
  )
  const failed = events.filter(({ reason }) => reason === 'Failed').map(({ count, message }) => `${count} ${message}`)
  t.strictSame(failed.slice(8), ['1 attempt 8', '5 (combined from similar events): attempt 13'])
  t.equal(events.find(({ reason }) => reason === 'Tick')?.count, 25, 'events beyond the burst limit are dropped')
  t.equal(recorder?.dropped, 5)
})

for (const [outageMs, count, verb] of [
  [100_000, 1, 'survives'],
  [130_000, 0, 'is dropped during']
] as const)
  t.test(`an event ${verb} an outage of ${outageMs / 1000} s`, async t => {
    const { world, history, apiservers } = startCluster(63, 1)
    const pod = { apiVersion: 'v1', kind: 'Pod', namespace: 'default', name: 'web' }
    world.killThread('control-0/apiserver')
    world.client.perform(ctx => {
      const recorder = new EventRecorder(ctx, new ApiClient(ctx, { apiservers }), { component: 'tester' })
      recorder.event(pod, 'Normal', 'Killing', 'during the outage')
    })
    world.run(world.nowMs + outageMs)
    world.restart(() => true)
    world.run(world.nowMs + 15_000)
    t.equal(history.all<Event>(resources.events).length, count)
  })

t.test('two components can record an event about one object in the same millisecond', async t => {
  const { world, history, apiservers } = startCluster(62)
  const pod = { apiVersion: 'v1', kind: 'Pod', namespace: 'default', name: 'web' }
  world.client.perform(ctx => {
    for (const component of ['one', 'two'])
      new EventRecorder(ctx, new ApiClient(ctx, { apiservers }), { component }).event(pod, 'Normal', 'Seen', component)
  })
  world.run(world.nowMs + 2000)
  t.equal(history.all<Event>(resources.events).length, 2)
})

t.test('a burst of events is recorded in order, and those beyond a queue of 1,000 are dropped', async t => {
  const { world, history, apiservers } = startCluster(61)
  const scheduled = Array.from({ length: 900 }, (_, index) => `p${index}`)
  const pulled = scheduled.slice(0, 100)
  let recorder: EventRecorder | undefined
  world.client.perform(ctx => {
    recorder = new EventRecorder(ctx, new ApiClient(ctx, { apiservers }), { component: 'tester' })
    const objectRef = { apiVersion: 'v1', kind: 'Pod', namespace: 'default' }
    for (const name of scheduled) recorder.event({ ...objectRef, name }, 'Normal', 'Scheduled', 'it has a node')
    for (const name of pulled) recorder.event({ ...objectRef, name }, 'Normal', 'Pulled', 'it has an image')
    for (const name of pulled) recorder.event({ ...objectRef, name }, 'Normal', 'Started', 'it runs')
  })
  const storedEvents = (): readonly Event[] => history.all<Event>(resources.events)
  world.run(world.nowMs + 50_000)
  t.equal(storedEvents().length + recorder.dropped, scheduled.length + 2 * pulled.length)
  t.ok([1000, 1001].includes(storedEvents().length), 'the first one may be sent before the queue fills')
  const revisionOf = new Map(
    storedEvents().map(({ involvedObject, reason, metadata }) => [
      `${involvedObject.name} ${reason}`,
      metadata.resourceVersion
    ])
  )
  t.ok(pulled.every(name => Number(revisionOf.get(`${name} Scheduled`)) < Number(revisionOf.get(`${name} Pulled`))))
})

t.test('the resource table of the client matches the kind definitions', async t => {
  for (const { kind, ...resource } of Object.values(resources)) {
    if (kind === 'Binding') continue
    t.hasStrict(
      kindOfResource(resource.group, resource.version, resource.plural),
      { kind, namespaced: resource.namespaced },
      kind
    )
  }
})

t.test('a watch chunk is parsed only once, into frozen events that can be shared', async t => {
  const lines = [
    { type: 'ADDED', object: { metadata: { name: 'a', labels: { x: 'y' } } } },
    { type: 'BOOKMARK', object: { metadata: {} } }
  ]
  const text = new TextEncoder()
  const chunk = text.encode(lines.map(line => `${JSON.stringify(line)}\n`).join(''))
  const events = decodeWatchEvents(chunk)
  t.strictSame(events, lines)
  t.equal(decodeWatchEvents(chunk), events)
  t.ok(Object.isFrozen(events[0]?.object.metadata.labels))
  t.not(decodeWatchEvents(chunk.slice()), events, 'a copy of the chunk is parsed separately')
  t.throws(() => decodeWatchEvents(text.encode('{"type":"ADDED"')))
})
