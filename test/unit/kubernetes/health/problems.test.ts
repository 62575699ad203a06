// Tests which problems `kabuki status` and the dashboard report, and which states they consider healthy.

import t from 'tap'
import { type ComponentState, problemsOf } from '../../../../lib/kubernetes/health/index.js'
import type { TracedObject } from '../../../../lib/runtime/trace/index.js'
import { object } from '../../observability/history/trace-record-builders.js'

const component = (
  address: string,
  state: ComponentState['state'] = 'running',
  facts: ComponentState['facts'] = {},
  actor = address.split('/')[1] ?? ''
): ComponentState => ({
  address,
  actor,
  state,
  facts
})
const leader = component('a/store', 'running', { role: 'leader' })
const manager = component('a/controller-manager', 'running', { leader: true })
const healthy = [
  leader,
  manager,
  component('b/store'),
  component('c/store'),
  component('w/kubelet'),
  component('w/containers', 'down', { onDemand: true })
]
const bothDirections = (one: string, other: string): string[] => [`${one}>${other}`, `${other}>${one}`]
const quorumLost = 'the store has lost its quorum'

const componentCases: [what: string, changed: ComponentState[], cuts: string[], says: string[]][] = [
  ['a healthy cluster has no problems', [], [], []],
  ['a store member that is down is reported', [component('b/store', 'held')], [], ['b is down']],
  [
    'two',
    [component('b/store', 'down'), component('c/store', 'paused')],
    [],
    [`${quorumLost}: 1 of its 3 members can vote`, 'b is down', 'c is paused']
  ],
  [
    'a learner does not count towards the quorum',
    [component('b/store', 'down'), component('d/store', 'down', { role: 'learner' })],
    [],
    ['b is down', 'd is down']
  ],
  ['a removed member is not reported', [component('d/store', 'down', { removed: true })], [], []],
  ['a store without a leader is reported', [component('a/store')], [], ['store has no leader']],
  ['a cut link is reported', [], bothDirections('a', 'b'), ['a and b are cut off from each other']],
  [
    'an isolated machine is reported once',
    [],
    ['a', 'b', 'w'].flatMap(name => bothDirections('c', name)),
    ['c is cut off from all others']
  ],
  [
    'cutting all store links loses the quorum',
    [],
    ['a>b', 'b>c', 'c>a'],
    [`${quorumLost}: no 2 of its 3 members can reach each other`, 'a, b and c are cut off from each other']
  ],
  ['a component that is held down is reported', [component('w/kube-proxy', 'held')], [], ['w/kube-proxy is held down']],
  [
    'an API server that is not ready is reported',
    [component('a/apiserver', 'running', { ready: false })],
    [],
    ['a/apiserver is not ready']
  ],
  [
    'a store alarm is reported',
    [component('b/store', 'running', { alarms: 'NOSPACE' })],
    [],
    ['b/store has raised the alarm NOSPACE']
  ],
  [
    "a controller's own problem is reported",
    [component('a/gc', 'running', { problem: 'cannot list gears' }, 'controller')],
    [],
    ['a/gc: cannot list gears']
  ],
  ['a stopped controller that is not needed is not reported', [component('a/gc', 'down', {}, 'controller')], [], []],
  [
    'a stopped controller that is needed is reported',
    [component('a/gc', 'down', {}, 'controller'), { ...manager, facts: { leader: true, down: 'a/gc' } }],
    [],
    ['a/gc is down']
  ],
  [
    'a paused controller manager is reported without its controllers',
    [{ ...manager, state: 'paused' }, component('a/gc', 'paused', {}, 'controller')],
    [],
    ['a/controller-manager is paused', 'controller-manager has no leader']
  ]
]

t.test('`problemsOf` reports unhealthy components and network links', async t => {
  for (const [title, changed, cuts, expected] of componentCases) {
    const components = [...new Map([...healthy, ...changed].map(one => [one.address, one])).values()]
    t.strictSame(
      problemsOf({ components, cuts, slowMs: {}, objects: [] }).map(({ text }) => text),
      expected,
      title
    )
  }
  t.hasStrict(problemsOf({ components: healthy, cuts: [], slowMs: { 'a>b': 5 }, objects: 'No answer.' }), [
    { text: 'a and b are slow to reach each other' },
    { text: 'nodes and workloads cannot be checked', detail: 'No answer.' }
  ])
})

t.test('one network fault is one problem, however many links it cuts', async t => {
  const machines = [...'abcdefghij']
  const components = machines.map(name => component(`${name}/kubelet`))
  const between = (side: string, otherSide: string): string[] =>
    [...side].flatMap(one => [...otherSide].filter(other => other !== one).flatMap(other => bothDirections(one, other)))
  const textsOf = (cuts: string[]): string[] =>
    problemsOf({ components, cuts, slowMs: {}, objects: [] }).map(({ text }) => text)
  t.strictSame(textsOf(between('abc', 'defghij')), ['a, b and c are cut off from the other 7 machines'])
  t.strictSame(textsOf(between('abc', 'defghi')), ['a, b and c are cut off from d, e, f and 3 more'])
  t.strictSame(textsOf(between('j', 'ab')), ['j is cut off from a and b'])
  t.strictSame(textsOf(between('ab', 'abcdefghij')), ['a and b are each cut off from all others'])
  t.strictSame(textsOf([...between('a', 'abcdefghij'), ...between('bc', 'def')]), [
    'a is cut off from all others',
    'b and c are cut off from d, e and f'
  ])
  const ring = machines.flatMap((name, at) => between(name, machines[(at + 1) % machines.length]))
  t.match(
    textsOf(ring).slice(3),
    ['4 more pairs of machines are cut off from each other'],
    'an irregular fault takes few lines'
  )
})

const withConditions = (...types: string[]) => ({ conditions: types.map(type => ({ type, status: 'True' })) })
const replicaSet = (ready: number) =>
  object('ReplicaSet', 'web', { spec: { replicas: 1 }, status: { readyReplicas: ready } })
const pod = (status: object, more = {}) =>
  object('Pod', 'p', { spec: { nodeName: 'w' }, status: status as never, ...more })
const waiting = (reason: string) => ({
  phase: 'Pending',
  containerStatuses: [{ name: 'c', state: { waiting: { reason } } }]
})
const running = { phase: 'Running', ...withConditions('Ready') }
const failedMount = { ...object('Event', 'e'), reason: 'FailedMount', involvedObject: { uid: pod({}).metadata.uid } }
const cronJob = object('CronJob', 'nightly')
const job = (name: string, end: string) =>
  object('Job', name, { owner: cronJob, metadata: { creationTimestamp: name }, status: withConditions(end) })
const node = { ...object('Node', 'w', { status: withConditions('Ready') }), metadata: { name: 'w', uid: 'w' } }

const objectCases: [what: string, objects: TracedObject[], says: string[]][] = [
  ['healthy objects have no problems', [node, replicaSet(1), pod(running, { owner: replicaSet(1) })], []],
  [
    "a failed image pull is reported on the pod's owner",
    [replicaSet(0), pod(waiting('ErrImagePull'), { owner: replicaSet(0) })],
    ['ReplicaSet default/web: Pod p: ErrImagePull']
  ],
  ['a crash loop is reported', [pod(waiting('CrashLoopBackOff'))], ['Pod default/p: CrashLoopBackOff']],
  [
    "a static pod's crash loop is reported on the pod",
    [node, pod(waiting('CrashLoopBackOff'), { owner: node })],
    ['Pod default/p: CrashLoopBackOff']
  ],
  [
    'an unscheduled pod is reported',
    [pod({ conditions: [{ type: 'PodScheduled', status: 'False' }] })],
    ['Pod default/p: has no node']
  ],
  [
    'a failed mount is reported',
    [pod(waiting('ContainerCreating')), failedMount],
    ['Pod default/p: cannot mount a volume']
  ],
  ['a failed mount is not reported once the pod runs', [pod(running), failedMount], []],
  ['too few ready replicas are reported', [replicaSet(0)], ['ReplicaSet default/web: 0 of 1 ready']],
  [
    'an evicted pod that was replaced is not reported',
    [replicaSet(1), pod({ phase: 'Failed' }, { owner: replicaSet(1) })],
    []
  ],
  ['a terminating pod is not reported', [pod(running, { metadata: { deletionTimestamp: 'now' } })], []],
  ['a running Job is not reported', [object('Job', 'j', { status: { active: 1 } })], []],
  [
    "the failure of a CronJob's latest Job is reported",
    [cronJob, job('1', 'Complete'), job('2', 'Failed')],
    ['CronJob default/nightly: Job 2: failed']
  ],
  ['the failure of an earlier Job is not reported', [cronJob, job('1', 'Failed'), job('2', 'Complete')], []],
  [
    'node pressure is reported',
    [{ ...node, status: withConditions('Ready', 'DiskPressure', 'IsVoter') }],
    ['Node w: DiskPressure']
  ],
  [
    'a node that stopped reporting its status is reported',
    [{ ...node, status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } }],
    ['Node w: stopped reporting']
  ],
  ['a cordoned node is not reported', [{ ...node, spec: { unschedulable: true } }], []]
]

t.test('`problemsOf` reports unhealthy nodes, pods and workloads', async t => {
  for (const [title, all, expected] of objectCases) {
    const objects = all.map(one => ({ key: `${one.kind}/${one.metadata.name}`, object: one, atUs: 0 }))
    t.strictSame(
      problemsOf({ components: healthy, cuts: [], slowMs: {}, objects }).map(({ text }) => text),
      expected,
      title
    )
  }
})
