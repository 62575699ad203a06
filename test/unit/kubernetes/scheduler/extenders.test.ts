import t from 'tap'
import { scheduler } from '../../../../actors/scheduler.js'
import type { FetchRequest } from '../../../../lib/io/sockets/index.js'
import { type SimulatedServer, SimulatedSockets } from '../../../../lib/io/sockets/index.js'
import { type ExtenderNodesRequest, Scheduler } from '../../../../lib/kubernetes/scheduler/index.js'
import type { Actor, Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { eventsOf, type FakeApiRef, fakeApi, newStore } from './fake-api.js'
import { node, type PodOptions, pod } from './fixtures.js'

type ExtenderHandler = (request: any) => unknown

/**
 * A fake extender with one handler per path. It responds with 500 if there is no handler or the handler returns
 * undefined.
 */
const extender = (
  handlers: Readonly<Record<string, ExtenderHandler>>,
  calledPaths: string[]
): Actor<SimulatedServer, void, null> => ({
  name: 'extender',
  init: () => null,
  on: {
    serveFetch(_ctx, _state, { path, body = new Uint8Array() }: FetchRequest) {
      calledPaths.push(path)
      const response = handlers[path]?.(JSON.parse(new TextDecoder().decode(body)))
      const status = response === undefined ? 500 : 200
      return { status, headers: {}, body: new TextEncoder().encode(JSON.stringify(response ?? null)) }
    }
  }
})

interface ScenarioResult {
  readonly bound: readonly string[]
  readonly failureMessage: string | undefined
  readonly calledPaths: readonly string[]
}

const extenderAddress = { address: '127.0.0.1', port: 8888 }

function runScenario(
  settings: object,
  handlers: Readonly<Record<string, ExtenderHandler>>,
  options: PodOptions = {},
  existing: PodOptions | undefined = undefined
): ScenarioResult {
  const sockets = new SimulatedSockets()
  const world = new World({ seed: 5, ports: { sockets: sockets.port } })
  const store = newStore()
  const api = 'control-0/apiserver' as FakeApiRef
  const calledPaths: string[] = []
  world.start(api, fakeApi(store))
  world.start('n/extender', extender(handlers, calledPaths))
  sockets.serve(extenderAddress, 'n/extender' as Ref<SimulatedServer>)
  const configuration = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    extenders: [{ urlPrefix: 'http://127.0.0.1:8888/x/', nodeCacheCapable: true, ...settings }]
  }
  const put = (object: any, path: string): void =>
    world.client.tell(api, 'put', { path: `/api/v1/${path}/${object.metadata.name}`, object })
  for (const name of ['a', 'b', 'c']) put(node(name), 'nodes')
  if (existing !== undefined)
    for (const name of ['a', 'b'])
      put(pod(`on-${name}`, { ...existing, spec: { nodeName: name } }), 'namespaces/default/pods')
  world.start('control-0/scheduler', scheduler, { apiservers: [api as unknown as Ref<any>], configuration })
  world.run(2500)
  put(pod('p', options), 'namespaces/default/pods')
  world.run(world.nowMs + 900)
  const failureMessage = eventsOf(store).find(({ reason }) => reason === 'FailedScheduling')?.note
  return { bound: store.bindings, failureMessage, calledPaths }
}

t.test('an extender filters and scores nodes, and its errors are reported', async t => {
  const filter = { filterVerb: 'filter' }
  const only = (...names: string[]) => ({
    '/x/filter': () => ({ NodeNames: names, FailedNodes: { a: 'no luck', b: 'no luck' } })
  })
  const gpu = { requests: { 'example.com/gpu': '1' } }
  const managed = { managedResources: [{ name: 'example.com/gpu', ignoredByScheduler: true }] }
  const rows: [string, object, Record<string, ExtenderHandler>, PodOptions, string, string?][] = [
    ['the extender accepts only one node', filter, only('c'), {}, 'default/p c'],
    [
      'the extender filters full node objects',
      { ...filter, nodeCacheCapable: false },
      {
        '/x/filter': ({ Nodes }) => ({ Nodes: { items: Nodes.items.filter(({ metadata }) => metadata.name === 'b') } })
      },
      {},
      'default/p b'
    ],
    [
      'the extender prefers one node',
      { prioritizeVerb: 'rank', weight: 5 },
      { '/x/rank': () => [{ Host: 'b', Score: 10 }] },
      {},
      'default/p b'
    ],
    [
      'the extender rejects all nodes',
      filter,
      {
        '/x/filter': () => ({
          NodeNames: [],
          FailedNodes: { a: 'no luck', b: 'no luck' },
          FailedAndUnresolvableNodes: { c: 'cursed' }
        })
      },
      {},
      '',
      '0/3 nodes are available: 1 cursed, 2 no luck. no new claims to deallocate, preemption: 0/3 nodes are available: 1 Preemption is not helpful for scheduling, 2 No preemption victims found for incoming pod.'
    ],
    [
      'the extender responds with 500',
      filter,
      {},
      {},
      '',
      'failed filter with extender at URL http://127.0.0.1:8888/x/filter, code 500'
    ],
    ['the extender returns an error message', filter, { '/x/filter': () => ({ Error: 'tired' }) }, {}, '', 'tired'],
    ['an ignorable extender fails', { ...filter, ignorable: true }, {}, {}, 'default/p any'],
    [
      'the extender is unreachable',
      { ...filter, urlPrefix: 'http://127.0.0.1:9' },
      {},
      {},
      '',
      'Post "http://127.0.0.1:9/filter": dial tcp 127.0.0.1:9: connect: connection refused'
    ],
    ['it has no interest', { ...filter, ...managed }, {}, {}, 'default/p any'],
    ['the extender manages a resource', { ...filter, ...managed }, only('a'), gpu, 'default/p a']
  ]
  for (const [title, settings, handlers, options, expected, message] of rows) {
    const { bound, failureMessage, calledPaths } = runScenario(settings, handlers, options)
    t.equal(bound.join().replace(/ [abc]$/, expected.endsWith('any') ? ' any' : '$&'), expected, title)
    t.equal(failureMessage, message, `${title}: the FailedScheduling event matches`)
    if (title === 'it has no interest') t.strictSame(calledPaths, [])
  }
})

t.test('an extender can bind pods and choose preemption victims', async t => {
  const requests: any[] = []
  const record = (request: any): object => {
    requests.push(request)
    return {}
  }
  const binds = runScenario({ bindVerb: 'bind' }, { '/x/bind': record })
  t.strictSame([binds.bound, binds.failureMessage], [[], undefined], 'the scheduler leaves the binding to the extender')
  t.hasStrict(requests, [{ PodName: 'p', PodNamespace: 'default', PodUID: 'uid-p' }])

  const full = { requests: { cpu: '4' } }
  const cordon = { '/x/filter': ({ NodeNames }) => ({ NodeNames: NodeNames.filter(name => name !== 'c') }) }
  const spare = { '/x/preempt': ({ NodeNameToMetaVictims: { b } }) => ({ NodeNameToMetaVictims: { b } }) }
  const important = { ...full, spec: { priority: 9 } }
  const { bound } = runScenario(
    { filterVerb: 'filter', preemptVerb: 'preempt' },
    { ...cordon, ...spare },
    important,
    full
  )
  t.strictSame(bound, ['default/p b'], 'the pod is bound to the node whose victim the extender chose')
})

t.test('a cluster event during an extender call requeues the pod', async t => {
  const result = {
    rejections: new Map([['a', { reasons: ['no'], resolvable: false }]]),
    scores: new Map(),
    rejectedBy: ['Luck']
  }
  for (const [title, labels, queueState] of [
    ['the pod stays unschedulable if nothing changed', {}, 'unschedulable'],
    ['the pod is requeued if a node label changed', { luck: 'once' }, 'backOff']
  ] as const) {
    const core = new Scheduler({ random: seededRandom(1), hasExtenders: () => true })
    core.nodeSet(node('a'), 0)
    core.podSet(pod('p'), 0)
    const request = core.next(0) as ExtenderNodesRequest
    core.nodeSet(node('a', { labels }), 0)
    t.equal(core.handleExtenderNodes(request, result, 0)?.kind, 'unschedulable')
    t.equal(core.queue.get('uid-p')?.queueState, queueState, title)
  }
})
