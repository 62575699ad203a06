import t from 'tap'
import { scheduler } from '../../../actors/scheduler.js'
import type { FetchRequest } from '../../../lib/io/sockets/index.js'
import { type SimulatedServer, SimulatedSockets } from '../../../lib/io/sockets/index.js'
import { type NodesQuestion, Scheduler } from '../../../lib/kubernetes/scheduler/index.js'
import type { Actor, Ref } from '../../../lib/runtime/actor/index.js'
import { World } from '../../../lib/runtime/sim/index.js'
import { seededRandom } from '../../../lib/runtime/std/index.js'
import { eventsOf, type FakeApiRef, fakeApi, newStore } from './fake-api.js'
import { node, type PodParts, pod } from './fixtures.js'

type Answer = (question: any) => unknown

/** A fake extender with one handler per path. It responds with 500 if there is no handler or the handler returns undefined. */
const extender = (answers: Readonly<Record<string, Answer>>, asked: string[]): Actor<SimulatedServer, void, null> => ({
  name: 'extender',
  init: () => null,
  on: {
    serveFetch(_ctx, _state, { path, body = new Uint8Array() }: FetchRequest) {
      asked.push(path)
      const answer = answers[path]?.(JSON.parse(new TextDecoder().decode(body)))
      const status = answer === undefined ? 500 : 200
      return { status, headers: {}, body: new TextEncoder().encode(JSON.stringify(answer ?? null)) }
    }
  }
})

interface Played {
  readonly bound: readonly string[]
  readonly said: string | undefined
  readonly asked: readonly string[]
}

const at = { address: '127.0.0.1', port: 8888 }

function play(
  settings: object,
  answers: Readonly<Record<string, Answer>>,
  parts: PodParts = {},
  there: PodParts | undefined = undefined
): Played {
  const sockets = new SimulatedSockets()
  const world = new World({ seed: 5, ports: { sockets: sockets.port } })
  const store = newStore()
  const api = 'control-0/apiserver' as FakeApiRef
  const asked: string[] = []
  world.start(api, fakeApi(store))
  world.start('n/extender', extender(answers, asked))
  sockets.serve(at, 'n/extender' as Ref<SimulatedServer>)
  const configuration = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    extenders: [{ urlPrefix: 'http://127.0.0.1:8888/x/', nodeCacheCapable: true, ...settings }]
  }
  const put = (object: any, path: string): void =>
    world.client.tell(api, 'put', { path: `/api/v1/${path}/${object.metadata.name}`, object })
  for (const name of ['a', 'b', 'c']) put(node(name), 'nodes')
  if (there !== undefined)
    for (const name of ['a', 'b']) put(pod(`on-${name}`, { ...there, spec: { nodeName: name } }), 'namespaces/default/pods')
  world.start('control-0/scheduler', scheduler, { apiservers: [api as unknown as Ref<any>], configuration })
  world.run(2500)
  put(pod('p', parts), 'namespaces/default/pods')
  world.run(world.nowMs + 900)
  const said = eventsOf(store).find(({ reason }) => reason === 'FailedScheduling')?.message
  return { bound: store.bindings, said, asked }
}

t.test('an extender filters and scores nodes, and its errors are reported', async t => {
  const filter = { filterVerb: 'filter' }
  const only = (...names: string[]) => ({ '/x/filter': () => ({ NodeNames: names, FailedNodes: { a: 'no luck', b: 'no luck' } }) })
  const gpu = { requests: { 'example.com/gpu': '1' } }
  const managed = { managedResources: [{ name: 'example.com/gpu', ignoredByScheduler: true }] }
  const rows: [string, object, Record<string, Answer>, PodParts, string, string?][] = [
    ['the extender accepts only one node', filter, only('c'), {}, 'default/p c'],
    [
      'the extender filters full node objects',
      { ...filter, nodeCacheCapable: false },
      { '/x/filter': ({ Nodes }) => ({ Nodes: { items: Nodes.items.filter(({ metadata }) => metadata.name === 'b') } }) },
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
      { '/x/filter': () => ({ NodeNames: [], FailedNodes: { a: 'no luck', b: 'no luck' }, FailedAndUnresolvableNodes: { c: 'cursed' } }) },
      {},
      '',
      '0/3 nodes are available: 1 cursed, 2 no luck. no new claims to deallocate, preemption: 0/3 nodes are available: 1 Preemption is not helpful for scheduling, 2 No preemption victims found for incoming pod.'
    ],
    ['the extender responds with 500', filter, {}, {}, '', 'failed filter with extender at URL http://127.0.0.1:8888/x/filter, code 500'],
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
  for (const [what, settings, answers, parts, want, message] of rows) {
    const { bound, said, asked } = play(settings, answers, parts)
    t.equal(bound.join().replace(/ [abc]$/, want.endsWith('any') ? ' any' : '$&'), want, what)
    t.equal(said, message, `${what}: the FailedScheduling event matches`)
    if (what === 'it has no interest') t.strictSame(asked, [])
  }
})

t.test('an extender can bind pods and choose preemption victims', async t => {
  const questions: any[] = []
  const keep = (question: any): object => {
    questions.push(question)
    return {}
  }
  const binds = play({ bindVerb: 'bind' }, { '/x/bind': keep })
  t.strictSame([binds.bound, binds.said], [[], undefined], 'the scheduler leaves the binding to the extender')
  t.hasStrict(questions, [{ PodName: 'p', PodNamespace: 'default', PodUID: 'uid-p' }])

  const full = { requests: { cpu: '4' } }
  const cordon = { '/x/filter': ({ NodeNames }) => ({ NodeNames: NodeNames.filter(name => name !== 'c') }) }
  const spare = { '/x/preempt': ({ NodeNameToMetaVictims: { b } }) => ({ NodeNameToMetaVictims: { b } }) }
  const important = { ...full, spec: { priority: 9 } }
  const { bound } = play({ filterVerb: 'filter', preemptVerb: 'preempt' }, { ...cordon, ...spare }, important, full)
  t.strictSame(bound, ['default/p b'], 'the pod is bound to the node whose victim the extender chose')
})

t.test('a cluster event during an extender call requeues the pod', async t => {
  const result = { rejections: new Map([['a', { reasons: ['no'], resolvable: false }]]), scores: new Map(), rejectedBy: ['Luck'] }
  for (const [what, labels, place] of [
    ['the pod stays unschedulable if nothing changed', {}, 'unschedulable'],
    ['the pod is requeued if a node label changed', { luck: 'once' }, 'backOff']
  ] as const) {
    const core = new Scheduler({ random: seededRandom(1), hasExtenders: () => true })
    core.nodeSet(node('a'), 0)
    core.podSet(pod('p'), 0)
    const question = core.next(0) as NodesQuestion
    core.nodeSet(node('a', { labels }), 0)
    t.equal(core.nodesAnswered(question, result, 0)?.kind, 'unschedulable')
    t.equal(core.queue.get('uid-p')?.place, place, what)
  }
})
