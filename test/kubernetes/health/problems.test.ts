// Problems: what `kabuki status` and the page say is wrong, and what they do not.

import t from 'tap'
import { type Part, problemsOf } from '../../../lib/kubernetes/health/index.js'
import type { TracedObject } from '../../../lib/runtime/trace/index.js'
import { object } from '../../dashboard/views/records.js'

const part = (address: string, state: Part['state'] = 'running', facts: Part['facts'] = {}, actor = address.split('/')[1] ?? ''): Part => ({
  address,
  actor,
  state,
  facts
})
const leader = part('a/store', 'running', { role: 'leader' })
const manager = part('a/controller-manager', 'running', { leader: true })
const well = [leader, manager, part('b/store'), part('c/store'), part('w/kubelet'), part('w/containers', 'down', { onDemand: true })]
const both = (one: string, other: string): string[] => [`${one}>${other}`, `${other}>${one}`]
const lost = 'the store has lost its quorum'

const ofParts: [what: string, changed: Part[], cuts: string[], says: string[]][] = [
  ['all is well', [], [], []],
  ['a member', [part('b/store', 'held')], [], ['b is down']],
  ['two', [part('b/store', 'down'), part('c/store', 'paused')], [], [`${lost}: 1 of its 3 members can vote`, 'b is down', 'c is paused']],
  ['a learner has no vote', [part('b/store', 'down'), part('d/store', 'down', { role: 'learner' })], [], ['b is down', 'd is down']],
  ['nobody misses who was removed', [part('d/store', 'down', { removed: true })], [], []],
  ['an election', [part('a/store')], [], ['store has no leader']],
  ['a link', [], both('a', 'b'), ['a and b are cut off from each other']],
  ['a machine', [], ['a', 'b', 'w'].flatMap(name => both('c', name)), ['c is cut off from all others']],
  [
    'all links of the store',
    [],
    ['a>b', 'b>c', 'c>a'],
    [
      `${lost}: no 2 of its 3 members can reach each other`,
      ...['a and b', 'b and c', 'a and c'].map(two => `${two} are cut off from each other`)
    ]
  ],
  ['a component', [part('w/kube-proxy', 'held')], [], ['w/kube-proxy is held down']],
  ['not ready', [part('a/apiserver', 'running', { ready: false })], [], ['a/apiserver is not ready']],
  ['an alarm', [part('b/store', 'running', { alarms: 'NOSPACE' })], [], ['b/store has raised the alarm NOSPACE']],
  ['held up', [part('a/gc', 'running', { problem: 'cannot list gears' }, 'controller')], [], ['a/gc: cannot list gears']],
  ['a controller that is not needed', [part('a/gc', 'down', {}, 'controller')], [], []],
  ['one that is', [part('a/gc', 'down', {}, 'controller'), { ...manager, facts: { leader: true, down: 'a/gc' } }], [], ['a/gc is down']],
  [
    'a manager, with its controllers',
    [{ ...manager, state: 'paused' }, part('a/gc', 'paused', {}, 'controller')],
    [],
    ['a/controller-manager is paused', 'controller-manager has no leader']
  ]
]

t.test('parts', async t => {
  for (const [what, changed, cuts, says] of ofParts) {
    const parts = [...new Map([...well, ...changed].map(one => [one.address, one])).values()]
    t.strictSame(
      problemsOf({ parts, cuts, slowMs: {}, objects: [] }).map(({ text }) => text),
      says,
      what
    )
  }
  t.hasStrict(problemsOf({ parts: well, cuts: [], slowMs: { 'a>b': 5 }, objects: 'No answer.' }), [
    { text: 'a and b are slow to reach each other' },
    { text: 'nodes and workloads cannot be checked', detail: 'No answer.' }
  ])
})

const is = (...types: string[]) => ({ conditions: types.map(type => ({ type, status: 'True' })) })
const set = (ready: number) => object('ReplicaSet', 'web', { spec: { replicas: 1 }, status: { readyReplicas: ready } })
const pod = (status: object, more = {}) => object('Pod', 'p', { spec: { nodeName: 'w' }, status: status as never, ...more })
const waits = (reason: string) => ({ phase: 'Pending', containerStatuses: [{ name: 'c', state: { waiting: { reason } } }] })
const runs = { phase: 'Running', ...is('Ready') }
const failedMount = { ...object('Event', 'e'), reason: 'FailedMount', involvedObject: { uid: pod({}).metadata.uid } }
const cronJob = object('CronJob', 'nightly')
const job = (name: string, end: string) => object('Job', name, { owner: cronJob, metadata: { creationTimestamp: name }, status: is(end) })
const node = { ...object('Node', 'w', { status: is('Ready') }), metadata: { name: 'w', uid: 'w' } }

const ofObjects: [what: string, objects: TracedObject[], says: string[]][] = [
  ['all is well', [node, set(1), pod(runs, { owner: set(1) })], []],
  ['an image', [set(0), pod(waits('ErrImagePull'), { owner: set(0) })], ['ReplicaSet default/web: Pod p: ErrImagePull']],
  ['a crash', [pod(waits('CrashLoopBackOff'))], ['Pod default/p: CrashLoopBackOff']],
  ['of a static pod', [node, pod(waits('CrashLoopBackOff'), { owner: node })], ['Pod default/p: CrashLoopBackOff']],
  ['no node', [pod({ conditions: [{ type: 'PodScheduled', status: 'False' }] })], ['Pod default/p: has no node']],
  ['a volume', [pod(waits('ContainerCreating')), failedMount], ['Pod default/p: cannot mount a volume']],
  ['one that came', [pod(runs), failedMount], []],
  ['too few', [set(0)], ['ReplicaSet default/web: 0 of 1 ready']],
  ['an evicted pod that is replaced', [set(1), pod({ phase: 'Failed' }, { owner: set(1) })], []],
  ['a pod that ends', [pod(runs, { metadata: { deletionTimestamp: 'now' } })], []],
  ['a Job that runs', [object('Job', 'j', { status: { active: 1 } })], []],
  ['the last night failed', [cronJob, job('1', 'Complete'), job('2', 'Failed')], ['CronJob default/nightly: Job 2: failed']],
  ['the one before', [cronJob, job('1', 'Failed'), job('2', 'Complete')], []],
  ['pressure', [{ ...node, status: is('Ready', 'DiskPressure', 'IsVoter') }], ['Node w: DiskPressure']],
  ['silence', [{ ...node, status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } }], ['Node w: stopped reporting']],
  ['a cordon', [{ ...node, spec: { unschedulable: true } }], []]
]

t.test('objects', async t => {
  for (const [what, all, says] of ofObjects) {
    const objects = all.map(one => ({ key: `${one.kind}/${one.metadata.name}`, object: one, atUs: 0 }))
    t.strictSame(
      problemsOf({ parts: well, cuts: [], slowMs: {}, objects }).map(({ text }) => text),
      says,
      what
    )
  }
})
