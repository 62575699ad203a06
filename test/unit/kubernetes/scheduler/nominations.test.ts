// Tests the capacity that a nomination reserves for a pod, and which pods are retried when it is released.

import t from 'tap'
import type { Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { Scheduler, type SchedulingDecision } from '../../../../lib/kubernetes/scheduler/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { node, pod } from './fixtures.js'

const waiting = (name: string, priority: number, cpu: string, nominatedNodeName?: string): Pod => {
  const object = pod(name, {
    requests: { cpu },
    ...(nominatedNodeName !== undefined && { status: { nominatedNodeName } })
  })
  return { ...object, spec: { ...object.spec, priority } }
}
const placed = (name: string, priority: number, cpu: string, nodeName: string): Pod => {
  const object = waiting(name, priority, cpu)
  return { ...object, spec: { ...object.spec, nodeName } }
}
const schedulerOf = (nodes: readonly string[], pods: readonly Pod[]): Scheduler => {
  const scheduler = new Scheduler({ random: seededRandom(1) })
  for (const name of nodes) scheduler.nodeSet(node(name), 0)
  for (const object of pods) scheduler.podSet(object, 0)
  return scheduler
}

/** Schedules until no pod is ready, and returns a summary of each binding, preemption or failure. */
function decisions(scheduler: Scheduler, nowMs: number): string[] {
  const summaries: string[] = []
  for (let next = scheduler.next(nowMs); next !== undefined; next = scheduler.next(nowMs))
    summaries.push(summarize(next))
  return summaries
}
function summarize(decision: SchedulingDecision): string {
  const name = decision.pod.pod.metadata.name
  if (decision.kind === 'bind') return `${name} on ${decision.nodeName}`
  if (decision.kind !== 'unschedulable') return `${name} ${decision.kind}`
  const victims = decision.victims.map(victim => victim.pod.metadata.name)
  return victims.length === 0 ? `${name} waits` : `${name} instead of ${victims.join(' ')}`
}

t.test('a pod that loses its nomination to a higher-priority pod is retried immediately', async t => {
  const scheduler = schedulerOf(['x'], [placed('low-1', 1, '2', 'x'), placed('low-2', 1, '2', 'x')])
  scheduler.podSet(waiting('medium', 5, '2'), 0)
  t.strictSame(decisions(scheduler, 0), ['medium instead of low-2'])
  scheduler.podSet(waiting('high', 9, '2'), 10)
  t.strictSame(decisions(scheduler, 10), ['high instead of low-2', 'medium instead of low-1 low-2'])
})

t.test('a preempting pod is retried after its back-off if its victim cannot be deleted', async t => {
  const scheduler = schedulerOf(['x'], [placed('low', 1, '4', 'x'), waiting('high', 9, '4')])
  t.strictSame(decisions(scheduler, 0), ['high instead of low'])
  scheduler.preemptionFailed('uid-low', 'uid-high', 10)
  t.strictSame(decisions(scheduler, 10), [])
  t.strictSame(decisions(scheduler, 1000), ['high instead of low'])
})

t.test('clearing a nomination requeues the pods that it blocked', async t => {
  // The pod `holder` is nominated for half of node x once its victim is gone. The pod `other` needs the whole node.
  const holder = waiting('holder', 5, '2', 'x')
  const annotated = { ...holder, metadata: { ...holder.metadata, annotations: { a: 'b' } } }
  const rows: [string, (scheduler: Scheduler) => void, string[]][] = [
    ['an unrelated update keeps the nomination', scheduler => scheduler.podSet(annotated, 1), []],
    [
      'the nomination is removed from the status',
      scheduler => scheduler.podSet(waiting('holder', 5, '2'), 1),
      ['holder instead of victim', 'other waits']
    ],
    ['the nominated pod is deleted', scheduler => scheduler.podDeleted(holder, 1), ['other instead of victim']],
    [
      'another client binds the nominated pod elsewhere',
      scheduler => scheduler.podSet(placed('holder', 5, '2', 'y'), 1),
      ['other instead of victim']
    ],
    [
      'a node is added on which only the nominated pod fits',
      scheduler => scheduler.nodeSet(node('z', { allocatable: { cpu: '2' } }), 1),
      ['holder on z', 'other instead of victim']
    ]
  ]
  for (const [title, act, expected] of rows) {
    const scheduler = schedulerOf(
      ['x', 'y'],
      [placed('vip', 9, '4', 'y'), placed('victim', 1, '4', 'x'), waiting('holder', 5, '2')]
    )
    t.strictSame(decisions(scheduler, 0), ['holder instead of victim'])
    scheduler.podSet(holder, 0)
    scheduler.podSet(waiting('other', 3, '4'), 0)
    t.strictSame(decisions(scheduler, 0), ['other waits'])
    act(scheduler)
    t.strictSame(decisions(scheduler, 1), expected, title)
  }
})

t.test('a stale nomination from the informer does not override a newer decision', async t => {
  const scheduler = schedulerOf(
    ['x'],
    [placed('low-1', 1, '2', 'x'), placed('low-2', 1, '2', 'x'), waiting('medium', 5, '2')]
  )
  decisions(scheduler, 0)
  scheduler.podSet(waiting('high', 9, '4'), 10)
  t.strictSame(decisions(scheduler, 10), ['high instead of low-1 low-2', 'medium waits'])
  scheduler.podSet(waiting('medium', 5, '2', 'x'), 20)
  scheduler.podSet(waiting('medium', 5, '2'), 21)
  t.equal(scheduler.cluster.nominationOf('uid-medium'), undefined)
})
