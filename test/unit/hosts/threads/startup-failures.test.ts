// Tests how startup failures are detected, and what is read from a data directory before the cluster starts.

import t from 'tap'
import { readStoredCluster } from '../../../../lib/hosts/threads/read-cluster-metadata.js'
import { StartupFailureDetector } from '../../../../lib/hosts/threads/start/startup-failures.js'
import type { ActorFacts } from '../../../../lib/runtime/actor/index.js'
import { WalWriter } from '../../../../lib/store/wal/index.js'
import { testdir } from '../../../support/testdir.js'

const [a, b, c, d] = ['control-0/store', 'control-1/store', 'control-2/store', 'control-3/store']
const planned = [a, b, c, 'control-0/apiserver', 'control-0/scheduler', 'control-1/scheduler', 'root/dashboard']
const children = planned.map(address => ({
  address,
  actor: address.split('/')[1] as string,
  args: {},
  thread: address
}))

/** In each step an actor either publishes facts or crashes with a reason. */
type Step = readonly [address: string, what: ActorFacts | string]

function replay(steps: readonly Step[], known: readonly string[] = []): StartupFailureDetector {
  const published = new Map<string, ActorFacts>()
  const detector = new StartupFailureDetector(children, known, address => published.get(address))
  for (const [address, event] of steps) {
    if (typeof event === 'string') {
      published.delete(address)
      detector.handleExit(address, event)
    } else {
      published.set(address, event)
      detector.handleFactsChange(address)
    }
  }
  return detector
}

const crashes = (address: string, times = 3): Step[] => Array.from({ length: times }, () => [address, 'no luck'])
const lost = (address: string): Step => [address, { role: 'rejoining', problem: 'the log is missing' }]
const waiting = (address: string, voters = [a, b, c]): Step => [
  address,
  { role: 'follower', appliedIndex: 1, voters: voters.join(' ') }
]

t.test("startup fails only if an essential component fails, and reports that component's message", async t => {
  const rows: readonly (readonly [string, readonly Step[], RegExp | undefined, (readonly string[])?])[] = [
    ['a fatal problem fails the start', [['control-0/apiserver', { fatal: true, problem: 'no port' }]], /^no port$/],
    ['two crashes are tolerated', crashes('control-0/apiserver', 2), undefined],
    ['three crashes fail the start', crashes('control-0/apiserver'), /^control-0\/apiserver cannot start: no luck$/],
    [
      'becoming ready resets the crash count',
      [
        ...crashes('control-0/apiserver', 2),
        ['control-0/apiserver', { ready: true }],
        ...crashes('control-0/apiserver', 2)
      ],
      undefined
    ],
    ['one of two schedulers may fail', crashes('control-0/scheduler'), undefined],
    [
      'the start fails if both schedulers fail',
      [...crashes('control-0/scheduler'), ...crashes('control-1/scheduler')],
      /scheduler cannot start/
    ],
    [
      'a scheduler that loses its Lease has not crashed',
      [0, 1, 0, 1, 0, 1].map((at): Step => [`control-${at}/scheduler`, 'leadership lost: the Lease was not renewed']),
      undefined
    ],
    ['the dashboard may fail', crashes('root/dashboard'), undefined],
    ['one of three store members may lose its log', [lost(a), waiting(b), waiting(c)], undefined],
    ['the start does not fail before every store member has reported', [lost(a), lost(c)], undefined],
    [
      'two',
      [lost(a), lost(c), waiting(b)],
      /control-0\/store, control-2\/store: the log is missing\. That leaves control-1\/store/
    ],
    [
      'the start fails if one member lost its log and another keeps crashing',
      [lost(a), waiting(b), ...crashes(c)],
      /control-2\/store: no luck/
    ],
    ['all', [lost(a), lost(b), lost(c)], /^the store cannot start/],
    ['the start does not fail before an added member has reported', [lost(a), lost(b), lost(c)], undefined, [d]],
    [
      'initial members that no longer vote are ignored',
      [lost(a), lost(b), waiting(c, [c, d]), waiting(d, [c, d])],
      undefined,
      [d]
    ],
    [
      'a removed member does not count towards the majority',
      [[a, { role: 'removed' }], ...crashes(a), lost(b), lost(c)],
      /^the store cannot start\. control-1/
    ]
  ]
  for (const [title, steps, expected, known] of rows) {
    const { fatal } = replay(steps, known)
    if (expected === undefined) t.equal(fatal, undefined, title)
    else t.match(fatal?.text, expected, title)
  }
  t.strictSame(replay([lost(a), ...crashes('root/dashboard')]).warnings, [
    `${a}: the log is missing; it copies the state of the other members`,
    'root/dashboard: no luck; the cluster runs without it'
  ])
})

t.test('a data directory records the initial store size and the members that have stored data', async t => {
  const segment = Buffer.from(new WalWriter({ clusterId: 'old', memberId: a }).encode({}).bytes)
  const withLog = () => ({ store: { 'segment-00000001': Buffer.from(segment) } })
  const facts = (more: object) => ({ 'cluster.json': JSON.stringify({ id: 'old', ...more }) })
  const directory = testdir(t, {
    empty: {},
    served: facts({ stores: 1 }),
    young: { ...facts({ stores: 3, isNew: true }), marks: { 'control-1': { store: '' } } },
    grown: { ...facts({ stores: 1 }), marks: { 'control-3': { store: '' } } },
    etcd: facts({ stores: 0 }),
    released: { ...facts({}), disks: { 'control-0': withLog() } },
    nameless: { 'cluster.json': '', disks: { 'control-0': withLog() } }
  })
  for (const [name, requested, stores, known] of [
    ['empty', 3, 3, []],
    ['served', 3, 1, [a]],
    ['young', 3, 3, [b]],
    ['grown', 1, 1, [a, d]],
    ['etcd', 3, 3, []],
    ['released', 1, 1, [a]],
    ['released', 3, undefined, [a, b, c]]
  ] as const) {
    const { facts, knownMembers } = readStoredCluster(`${directory}/${name}`, requested)
    t.strictSame(
      [facts.stores, knownMembers],
      [stores, known],
      `the ${name} directory is read correctly with --stores ${requested}`
    )
  }
  t.throws(
    () => readStoredCluster(`${directory}/nameless`, 3),
    /cluster\.json is missing or damaged.*write \{"id":"old"\} into it/
  )
})
