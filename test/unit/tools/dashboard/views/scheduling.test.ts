// Tests that the explanation of a scheduling decision matches the reasons of the real scheduler.

import t from 'tap'
import type { Pod } from '../../../../../lib/kubernetes/kinds/index.js'
import { defaultPlugins, explain, Scheduler } from '../../../../../lib/kubernetes/scheduler/index.js'
import type { ObjectRecord, TracedObject } from '../../../../../lib/runtime/trace/index.js'
import { explainScheduling, recentlyScheduledPods } from '../../../../../lib/tools/dashboard/views/index.js'
import { clusterOf, info, node, pod, schedule } from '../../../kubernetes/scheduler/fixtures.js'
import { historyFrom, keyOf, stored } from '../../../observability/history/trace-record-builders.js'

const traced = (item: object): TracedObject => item as TracedObject
const bound = (item: Pod, nodeName: string): Pod => ({ ...item, spec: { ...item.spec, nodeName } })
const nodes = [node('a'), node('b', { allocatable: { cpu: '2' } }), node('c', { spec: { unschedulable: true } })]

t.test('the explanation has the same rejections and scores as the scheduling decision', t => {
  const cluster = clusterOf(nodes, { a: [pod('x', { requests: { cpu: '1' } })] })
  const newPod = info(pod('new', { requests: { cpu: '1', memory: '1Gi' } }))
  const { plugins, feasible, totals } = explain(newPod, cluster)
  t.strictSame(feasible, ['a', 'b'])
  t.strictSame(
    plugins.find(({ name }) => name === 'NodeUnschedulable')?.rejections,
    new Map([['c', ['node(s) were unschedulable']]])
  )
  t.equal(plugins.length, defaultPlugins.length)
  const winner = schedule(newPod, cluster, { random: () => 0, start: 0 }).node?.name ?? ''
  t.equal(totals.get(winner), Math.max(...totals.values()))
  for (const name of feasible)
    t.equal(
      plugins.reduce((sum, { points }) => sum + (points.get(name) ?? 0), 0),
      totals.get(name)
    )
  t.end()
})

/**
 * Schedules the pods and returns their object records. All bindings have the same time, as in one batch from a store.
 */
function schedulingRecords(pods: readonly Pod[]): ObjectRecord[] {
  const scheduler = new Scheduler({ random: () => 0 })
  for (const item of nodes) scheduler.nodeSet(item, 0)
  for (const item of pods) scheduler.podSet(item, 0)
  const records = [...nodes, ...pods].map((item, at) => stored(1, at + 1, traced(item)))
  for (let decision = scheduler.next(0); decision !== undefined; decision = scheduler.next(0))
    if (decision.kind === 'bind')
      records.push(stored(5, records.length + 1, traced(bound(decision.pod.pod, decision.nodeName))))
  return records
}

t.test('the explanation names the winning node and its margin, or says that a tie was broken randomly', t => {
  const pods = ['p', 'q', 'r'].map(name => pod(name, { requests: { cpu: '1', memory: '1Gi' } }))
  const history = historyFrom(schedulingRecords(pods))
  for (const item of pods) {
    const explanation = explainScheduling(history, keyOf(traced(item)), 9)
    t.equal(explanation?.boundUs, 5)
    t.match(
      explanation?.sentences[0],
      new RegExp(
        `^${explanation?.node} (won with \\d+ points, \\d+ more than|and . had \\d+ points each, so the choice was random)`
      )
    )
  }
  t.strictSame(recentlyScheduledPods(history, 9).length, 3)
  t.match(recentlyScheduledPods(history, 1)[0], { boundUs: undefined, node: /^$/ })
  t.end()
})

t.test('the dashboard explains the scheduling of pods that are pending or were placed without scoring', t => {
  const big = pod('big', { requests: { cpu: '3' } })
  const huge = pod('huge', { requests: { cpu: '64' } })
  const table: readonly (readonly [string, readonly Pod[], string, RegExp])[] = [
    ['only one node fits', [big, bound(big, 'a')], 'big', /^The pod fit only on a/],
    ['no node fits', [huge], 'huge', /^The pod does not fit on any node/],
    ['the pod is not scheduled yet', [big], 'big', /^The pod fits on 1 node/],
    ['the pod was created with a node', [bound(big, 'a')], 'big', /^The pod was created on a, so no scheduler/],
    [
      'the pod is bound to a node that it does not fit',
      [huge, bound(huge, 'a')],
      'huge',
      /rule it out \(Insufficient cpu\)/
    ],
    [
      'the pod uses another scheduler',
      [{ ...big, spec: { ...big.spec, schedulerName: 'mine' } }],
      'big',
      /^The pod is waiting for mine/
    ]
  ]
  for (const [name, versions, pods, sentence] of table) {
    const records = [...nodes, ...versions].map((item, at) => stored(at + 1, at + 1, traced(item)))
    t.match(explainScheduling(historyFrom(records), `pods/default/${pods}`, 99)?.sentences[0], sentence, name)
  }
  t.equal(explainScheduling(historyFrom([]), 'pods/default/none', 9), undefined)
  t.end()
})
