// Tests the node lifecycle controller's heartbeats, taints and zone states, and when pods are evicted from tainted
// nodes.

import t from 'tap'
import { controllerDefaults } from '../../../../../lib/kubernetes/controllers/index.js'
import { planEviction, tolerationTimeMs } from '../../../../../lib/kubernetes/controllers/nodes/eviction-plan.js'
import {
  computeZoneState,
  evictionsPerSecond,
  markConditionsUnknown,
  observeHeartbeat,
  planNodeTaints,
  zoneOf
} from '../../../../../lib/kubernetes/controllers/nodes/node-health.js'
import type { Pod, Taint } from '../../../../../lib/kubernetes/kinds/index.js'
import { ago, node, nowMs, pod } from './fixture-objects.js'

t.test('node conditions are mapped to taints, and become Unknown when the node is lost', async t => {
  const keys = (taints: readonly Taint[]) =>
    taints.map(({ key, effect }) => `${key.replace('node.kubernetes.io/', '')}:${effect}`)
  t.strictSame(keys(planNodeTaints(node({ Ready: 'True' }), false, nowMs)), [])
  t.strictSame(keys(planNodeTaints(node({ Ready: 'False' }), true, nowMs)), [
    'not-ready:NoSchedule',
    'not-ready:NoExecute'
  ])
  t.strictSame(
    keys(planNodeTaints(node({ Ready: 'Unknown' }), false, nowMs)),
    ['unreachable:NoSchedule'],
    'no NoExecute taint is added without a token from the rate limiter'
  )
  t.strictSame(keys(planNodeTaints(node({ Ready: 'True', MemoryPressure: 'True' }, [], true), true, nowMs)), [
    'memory-pressure:NoSchedule',
    'unschedulable:NoSchedule'
  ])
  const userTaint: Taint = { key: 'team', effect: 'NoExecute' }
  const before: Taint[] = [userTaint, { key: 'node.kubernetes.io/not-ready', effect: 'NoExecute', timeAdded: ago(5) }]
  t.strictSame(
    planNodeTaints(node({ Ready: 'True' }, before), true, nowMs),
    [userTaint],
    'a recovered node loses only the taints that the controller added'
  )
  const same = node({ Ready: 'True' }, [userTaint])
  t.equal(planNodeTaints(same, true, nowMs), same.spec?.taints)
  const unknownConditions = markConditionsUnknown(node({ Ready: 'True', DiskPressure: 'False' }), nowMs)
  t.hasStrict(
    unknownConditions.find(({ type }) => type === 'Ready'),
    { status: 'Unknown', reason: 'NodeStatusUnknown', message: 'Kubelet stopped posting node status.' }
  )
  t.hasStrict(
    unknownConditions.find(({ type }) => type === 'PIDPressure'),
    { status: 'Unknown', reason: 'NodeStatusNeverUpdated', message: 'Kubelet never posted node status.' }
  )
  const again = { ...node({}), status: { conditions: [...unknownConditions] } }
  t.equal(markConditionsUnknown(again, nowMs), again.status.conditions)
})

t.test('Lease renewals and status updates from the kubelet count as heartbeats', async t => {
  const alive = node({ Ready: 'True' })
  const first = observeHeartbeat(undefined, alive, 'r1', 0)
  t.equal(observeHeartbeat(first, alive, 'r1', 5), first, 'an unchanged node and Lease are not a heartbeat')
  t.equal(observeHeartbeat(first, alive, 'r2', 5).seenMs, 5, 'a renewed Lease is a heartbeat')
  t.equal(observeHeartbeat(first, node({ Ready: 'False' }), 'r1', 6).seenMs, 6, 'a status update is a heartbeat')
  const unknownNode = node({ Ready: 'Unknown' })
  t.equal(
    observeHeartbeat(first, unknownNode, 'r1', 7).seenMs,
    0,
    'a status that the controller wrote is not a heartbeat'
  )
  t.equal(observeHeartbeat(first, unknownNode, 'r2', 8).seenMs, 8)
  t.equal(observeHeartbeat(first, alive, 'r0', 9), first, 'a renewal with an earlier time is not a heartbeat')
  const lost = observeHeartbeat(first, unknownNode, 'r0', 10)
  t.equal(
    observeHeartbeat(lost, unknownNode, 'r00', 11).seenMs,
    11,
    'once the node is Unknown, its earlier times count again'
  )
})

t.test('the deprecated labels also name a zone', async t => {
  const zoneWith = (labels: Record<string, string>): string => zoneOf({ ...node({}), metadata: { labels } })
  t.equal(zoneWith({ 'failure-domain.beta.kubernetes.io/zone': 'a' }), zoneWith({ 'topology.kubernetes.io/zone': 'a' }))
  t.not(zoneWith({ 'failure-domain.beta.kubernetes.io/region': 'a' }), zoneWith({}))
})

t.test('the share of unready nodes decides the state and eviction rate of a zone', async t => {
  t.strictSame(
    [
      [0, 3],
      [5, 2],
      [2, 3],
      [1, 3],
      [0, 0]
    ].map(([ready, notReady]) => computeZoneState(ready as number, notReady as number, 0.55)),
    ['FullDisruption', 'Normal', 'PartialDisruption', 'PartialDisruption', 'Normal']
  )
  const rate = (state: 'Normal' | 'PartialDisruption' | 'FullDisruption', allZonesDisrupted: boolean, nodes: number) =>
    evictionsPerSecond(state, allZonesDisrupted, nodes, controllerDefaults)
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

t.test('tolerations decide how long a pod may stay on a tainted node', async t => {
  const taint = (key: string, value?: string): Taint => ({
    key,
    effect: 'NoExecute',
    ...(value === undefined ? {} : { value })
  })
  const podTolerating = (tolerations: NonNullable<Pod['spec']['tolerations']>): Pod => ({
    ...pod('p'),
    spec: { containers: [], tolerations }
  })
  const never = Number.POSITIVE_INFINITY
  const table: [string, Pod, Taint[], number][] = [
    ['a pod stays on a node without taints', podTolerating([]), [], never],
    ['an untolerated taint evicts immediately', podTolerating([]), [taint('a')], 0],
    ['NoSchedule does not evict', podTolerating([]), [{ key: 'a', effect: 'NoSchedule' }], never],
    [
      'a toleration without tolerationSeconds never expires',
      podTolerating([{ key: 'a', operator: 'Exists' }]),
      [taint('a')],
      never
    ],
    [
      'tolerationSeconds delays the eviction',
      podTolerating([{ key: 'a', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 }]),
      [taint('a')],
      300_000
    ],
    [
      'the first matching toleration is used',
      podTolerating([
        { key: 'a', operator: 'Exists', tolerationSeconds: 300 },
        { operator: 'Exists', tolerationSeconds: 60 }
      ]),
      [taint('a')],
      300_000
    ],
    [
      'the shortest of the used tolerations applies',
      podTolerating([
        { key: 'a', operator: 'Exists', tolerationSeconds: 300 },
        { operator: 'Exists', tolerationSeconds: 60 }
      ]),
      [taint('a'), taint('b')],
      60_000
    ],
    ['every taint must be tolerated', podTolerating([{ key: 'a', operator: 'Exists' }]), [taint('a'), taint('b')], 0],
    ['a toleration with another value does not match', podTolerating([{ key: 'a', value: 'x' }]), [taint('a', 'y')], 0],
    ['a toleration with the same value matches', podTolerating([{ key: 'a', value: 'x' }]), [taint('a', 'x')], never],
    [
      'negative tolerationSeconds count as zero',
      podTolerating([{ key: 'a', operator: 'Exists', tolerationSeconds: -1 }]),
      [taint('a')],
      0
    ]
  ]
  for (const [name, subject, taints, expected] of table) t.equal(tolerationTimeMs(subject, taints), expected, name)
  const tolerantPod = podTolerating([{ key: 'a', operator: 'Exists', tolerationSeconds: 300 }])
  t.equal(planEviction(tolerantPod, [taint('a')], undefined, 1000), 301_000)
  t.equal(
    planEviction(tolerantPod, [taint('a')], 301_000, 200_000),
    301_000,
    'a later sync does not postpone the eviction'
  )
  t.equal(
    planEviction(tolerantPod, [taint('a'), taint('b')], 301_000, 2000),
    2000,
    'a taint that is not tolerated brings it forward'
  )
  t.equal(
    planEviction(tolerantPod, [], 301_000, 2000),
    undefined,
    'the eviction is cancelled when the taint is removed'
  )
})
