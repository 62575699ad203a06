// Nodes: signs of life, taints, zones, and how long pods may stay.

import t from 'tap'
import { controllerDefaults } from '../../../../lib/kubernetes/controllers/index.js'
import { planEviction, stayMs } from '../../../../lib/kubernetes/controllers/nodes/eviction-plan.js'
import {
  evictionsPerSecond,
  heartbeat,
  lostConditions,
  plannedTaints,
  zoneState
} from '../../../../lib/kubernetes/controllers/nodes/node-health.js'
import type { Pod, Taint } from '../../../../lib/kubernetes/kinds/index.js'
import { ago, node, nowMs, pod } from './objects.js'

t.test('what a node says of itself, and what is said of it', async t => {
  const keys = (taints: readonly Taint[]) => taints.map(({ key, effect }) => `${key.replace('node.kubernetes.io/', '')}:${effect}`)
  t.strictSame(keys(plannedTaints(node({ Ready: 'True' }), false, nowMs)), [])
  t.strictSame(keys(plannedTaints(node({ Ready: 'False' }), true, nowMs)), ['not-ready:NoSchedule', 'not-ready:NoExecute'])
  t.strictSame(keys(plannedTaints(node({ Ready: 'Unknown' }), false, nowMs)), ['unreachable:NoSchedule'], 'no token, no eviction')
  t.strictSame(keys(plannedTaints(node({ Ready: 'True', MemoryPressure: 'True' }, [], true), true, nowMs)), [
    'memory-pressure:NoSchedule',
    'unschedulable:NoSchedule'
  ])
  const own: Taint = { key: 'team', effect: 'NoExecute' }
  const before: Taint[] = [own, { key: 'node.kubernetes.io/not-ready', effect: 'NoExecute', timeAdded: ago(5) }]
  t.strictSame(plannedTaints(node({ Ready: 'True' }, before), true, nowMs), [own], 'recovered: ours go, others stay')
  const same = node({ Ready: 'True' }, [own])
  t.equal(plannedTaints(same, true, nowMs), same.spec?.taints)
  const lost = lostConditions(node({ Ready: 'True', DiskPressure: 'False' }), nowMs)
  t.hasStrict(
    lost.find(({ type }) => type === 'Ready'),
    { status: 'Unknown', reason: 'NodeStatusUnknown', message: 'Kubelet stopped posting node status.' }
  )
  t.hasStrict(
    lost.find(({ type }) => type === 'PIDPressure'),
    { status: 'Unknown', reason: 'NodeStatusNeverUpdated', message: 'Kubelet never posted node status.' }
  )
  const again = { ...node({}), status: { conditions: [...lost] } }
  t.equal(lostConditions(again, nowMs), again.status.conditions)
})

t.test('signs of life', async t => {
  const alive = node({ Ready: 'True' })
  const first = heartbeat(undefined, alive, 'r1', 0)
  t.equal(heartbeat(first, alive, 'r1', 5), first, 'silence')
  t.equal(heartbeat(first, alive, 'r2', 5).seenMs, 5, 'a renewed lease')
  t.equal(heartbeat(first, node({ Ready: 'False' }), 'r1', 6).seenMs, 6, 'a status')
  const givenUp = node({ Ready: 'Unknown' })
  t.equal(heartbeat(first, givenUp, 'r1', 7), first, 'what the controller wrote itself is no sign')
  t.equal(heartbeat(first, givenUp, 'r2', 8).seenMs, 8)
})

t.test('zones', async t => {
  t.strictSame(
    [
      [0, 3],
      [5, 2],
      [2, 3],
      [1, 3],
      [0, 0]
    ].map(([ready, not]) => zoneState(ready as number, not as number, 0.55)),
    ['FullDisruption', 'Normal', 'PartialDisruption', 'PartialDisruption', 'Normal']
  )
  const rate = (state: 'Normal' | 'PartialDisruption' | 'FullDisruption', allFull: boolean, nodes: number) =>
    evictionsPerSecond(state, allFull, nodes, controllerDefaults)
  t.strictSame(
    [
      rate('Normal', false, 3),
      rate('PartialDisruption', false, 3),
      rate('PartialDisruption', false, 51),
      rate('FullDisruption', false, 3),
      rate('FullDisruption', true, 3)
    ],
    [0.1, 0, 0.01, 0.1, 0]
  )
})

t.test('how long a pod may stay on a tainted node', async t => {
  const taint = (key: string, value?: string): Taint => ({ key, effect: 'NoExecute', ...(value === undefined ? {} : { value }) })
  const with_ = (tolerations: NonNullable<Pod['spec']['tolerations']>): Pod => ({ ...pod('p'), spec: { containers: [], tolerations } })
  const never = Number.POSITIVE_INFINITY
  const table: [string, Pod, Taint[], number][] = [
    ['no taint', with_([]), [], never],
    ['not tolerated', with_([]), [taint('a')], 0],
    ['NoSchedule does not evict', with_([]), [{ key: 'a', effect: 'NoSchedule' }], never],
    ['for ever', with_([{ key: 'a', operator: 'Exists' }]), [taint('a')], never],
    ['for five minutes', with_([{ key: 'a', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 }]), [taint('a')], 300_000],
    [
      'the first that matches is used',
      with_([
        { key: 'a', operator: 'Exists', tolerationSeconds: 300 },
        { operator: 'Exists', tolerationSeconds: 60 }
      ]),
      [taint('a')],
      300_000
    ],
    [
      'the shortest that is used',
      with_([
        { key: 'a', operator: 'Exists', tolerationSeconds: 300 },
        { operator: 'Exists', tolerationSeconds: 60 }
      ]),
      [taint('a'), taint('b')],
      60_000
    ],
    ['one taint of two', with_([{ key: 'a', operator: 'Exists' }]), [taint('a'), taint('b')], 0],
    ['another value', with_([{ key: 'a', value: 'x' }]), [taint('a', 'y')], 0],
    ['that value', with_([{ key: 'a', value: 'x' }]), [taint('a', 'x')], never],
    ['less than none is none', with_([{ key: 'a', operator: 'Exists', tolerationSeconds: -1 }]), [taint('a')], 0]
  ]
  for (const [name, subject, taints, expected] of table) t.equal(stayMs(subject, taints), expected, name)
  const patient = with_([{ key: 'a', operator: 'Exists', tolerationSeconds: 300 }])
  t.strictSame(planEviction(patient, [taint('a')], undefined, 1000), { sinceMs: 1000, atMs: 301_000 })
  t.strictSame(
    planEviction(patient, [taint('a')], { sinceMs: 1000, atMs: 301_000 }, 200_000),
    { sinceMs: 1000, atMs: 301_000 },
    'no more time for waiting'
  )
  t.equal(planEviction(patient, [], { sinceMs: 1000, atMs: 301_000 }, 2000), undefined, 'the taint is gone in time')
})
