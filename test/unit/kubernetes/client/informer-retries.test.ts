// Tests that an informer lists, lists again and backs off as client-go's reflector does.

import t from 'tap'
import { ApiClient, type ApiRef, Informer, resources } from '../../../../lib/kubernetes/client/index.js'
import { reject } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { errorResponse, FakeStore, fakeApiserver } from './fake-api.js'

const apiserver = 'control-0/apiserver' as unknown as ApiRef

/** Records the informer's requests. `rejectWatch` may return the failure with which the server rejects a watch. */
function start(clientOptions = {}) {
  const world = new World({ seed: 1 })
  const store = new FakeStore()
  const server = fakeApiserver(store)
  const lists = []
  const watchesMs = []
  const hooks = { rejectList: (_version: string) => undefined, rejectWatch: () => undefined }
  store.intercept = ({ path }) => {
    if (path.startsWith('/livez')) return undefined
    const version = new URLSearchParams(path.split('?')[1]).get('resourceVersion') ?? ''
    lists.push({ version, atMs: world.nowMs })
    return hooks.rejectList(version)
  }
  const watch = (ctx, state, request) => {
    watchesMs.push(world.nowMs)
    return hooks.rejectWatch() ?? server.on.watch(ctx, state, request)
  }
  world.start(apiserver, { ...server, on: { ...server.on, watch } })
  world.run(50)
  world.client.perform(ctx => {
    const client = new ApiClient(ctx, { apiservers: [apiserver], ...clientOptions })
    new Informer(ctx, client, { resource: resources.configMaps }).start()
  })
  const wait = (seconds: number) => world.run(world.nowMs + seconds * 1000)
  const restart = () => {
    world.killThread(apiserver)
    world.restart(() => true)
  }
  /** Makes the informer's version too old, and returns when that happened. */
  const expire = (): number => {
    store.revision += 10
    store.compact()
    restart()
    return world.nowMs
  }
  return { world, lists, watchesMs, hooks, wait, restart, expire, versions: () => lists.map(({ version }) => version) }
}

const rejection = (code: number, reason: string, details?: object) =>
  reject(reason, Buffer.from(errorResponse(code, reason, 'no', details).body).toString())

/** Checks that each pause between two attempts is its expected length, plus a jitter of up to 100%. */
function checkPauses(t, timesMs: number[], expectedSeconds: number[]): void {
  for (const [index, seconds] of expectedSeconds.entries()) {
    const pause = (timesMs[index + 1] - timesMs[index]) / 1000
    t.ok(pause >= seconds && pause <= 2 * seconds + 0.1, `pause ${index} takes ${pause} s, for ${seconds} s`)
  }
}

for (const [startsFromCache, first] of [
  [true, '0'],
  [false, '']
])
  t.test(`the first list has the version "${first}", and later ones have the last version seen`, async t => {
    const { wait, expire, versions } = start({ startsFromCache })
    wait(2)
    expire()
    wait(10)
    t.strictSame(versions(), [first, '100'])
  })

for (const response of [
  errorResponse(410, 'Expired', 'too old'),
  errorResponse(504, 'Timeout', 'Too large resource version', { causes: [{ reason: 'ResourceVersionTooLarge' }] })
])
  t.test(`a list that gets ${response.status} for its version is repeated at once for the latest state`, async t => {
    const { lists, hooks, wait, expire, versions } = start()
    wait(2)
    hooks.rejectList = version => (version === '100' ? response : undefined)
    expire()
    wait(10)
    expire()
    wait(30)
    t.strictSame(versions(), ['', '100', '', '110'])
    t.ok(lists[2].atMs - lists[1].atMs < 100)
  })

t.test('a rejected list is retried after 0.8 s, doubling to 30 s', async t => {
  const { lists, hooks, wait } = start()
  hooks.rejectList = () => errorResponse(403, 'Forbidden', 'no')
  wait(115)
  const timesMs = lists.map(({ atMs }) => atMs)
  checkPauses(t, timesMs, [0.8, 1.6, 3.2, 6.4, 12.8, 25.6])
  wait(200)
  const laterMs = lists.slice(6).map(({ atMs }) => atMs)
  checkPauses(t, laterMs, [30, 30, 30])
})

t.test('the back-off starts over only after two minutes without a failure', async t => {
  const { lists, wait, expire } = start()
  for (const [calmSeconds, seconds] of [
    [2, 0.8],
    [60, 1.6],
    [60, 3.2],
    [125, 0.8]
  ]) {
    wait(calmSeconds)
    const expiredMs = expire()
    wait(7)
    checkPauses(t, [expiredMs, lists.at(-1).atMs], [seconds])
  }
})

for (const [timing, pauses] of [
  [{}, [0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 30, 30]],
  [{ informerBackOffMsMax: 5_000 }, [0.8, 1.6, 3.2, 5, 5, 5]]
])
  t.test(`a watch that gets 429 is retried without a list, after up to ${pauses.at(-1)} s and a jitter`, async t => {
    const { lists, watchesMs, hooks, wait } = start({ timing })
    hooks.rejectWatch = () => rejection(429, 'TooManyRequests')
    wait(230)
    checkPauses(t, watchesMs, pauses)
    t.equal(lists.length, 1)
  })

t.test('a watch obeys Retry-After ten times before it backs off', async t => {
  const { watchesMs, hooks, wait } = start()
  hooks.rejectWatch = () => rejection(429, 'TooManyRequests', { retryAfterSeconds: 2 })
  wait(20.5)
  t.equal(watchesMs.length, 11)
  wait(1.3)
  t.equal(watchesMs.length, 12)
})

t.test('a watch that finds no server is retried without a list', async t => {
  const { world, lists, watchesMs, wait } = start()
  wait(2)
  world.killThread(apiserver)
  wait(0.1)
  world.restart(() => true)
  wait(5)
  checkPauses(t, [2050, watchesMs[1]], [0.8])
  t.equal(lists.length, 1)
})

t.test('a watch that is rejected in another way leads to a list', async t => {
  const { lists, hooks, wait } = start()
  hooks.rejectWatch = () => rejection(403, 'Forbidden')
  wait(2)
  t.equal(lists.length, 2)
})
