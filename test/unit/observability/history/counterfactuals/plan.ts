// Draws the faults of a seed: two or three with different targets, and two harmless ones on the same machines.

import { integerBelow, pick, seededRandom } from '../../../../../lib/runtime/std/index.js'
import { nodes } from './workloads.js'

const podOf = (workload: string, node: string) => [`pod/app=${workload}-${node}`]

/** Each of these strikes one node, or a pod on it. */
const nodeFaults = [
  (node, forMs) => ({ action: 'kill', targets: [node], forMs }),
  (node, forMs) => ({ action: 'kill', targets: [node], power: true, forMs }),
  node => ({ action: 'kill', targets: [node] }),
  (node, forMs) => ({ action: 'kill', targets: [`${node}/kubelet`], forMs }),
  (node, forMs) => ({ action: 'pause', targets: [`${node}/kubelet`], forMs }),
  (node, forMs) => ({ action: 'pause', targets: [node], forMs }),
  (node, forMs) => ({ action: 'stop', targets: [`${node}/kubelet`], forMs }),
  (node, forMs) => ({ action: 'partition', targets: [node], forMs }),
  (node, forMs) => ({ action: 'cut', targets: [node, 'control-*'], forMs }),
  (node, forMs) => ({ action: 'lose', targets: [node], share: 0.9, forMs }),
  (node, forMs) => ({ action: 'slow', targets: [node], delayMs: 30_000, forMs }),
  (node, forMs) => ({ action: 'shutdown', targets: [node], forMs }),
  node => ({ action: 'terminate', targets: [node] }),
  (node, forMs) => ({ action: 'exhaust', targets: [node, 'memory'], forMs }),
  (node, forMs) => ({ action: 'skew', targets: [node], byMs: -600_000, forMs }),
  (node, forMs) => ({ action: 'drift', targets: [node], rate: 0.1, forMs }),
  (node, forMs) => ({ action: 'jump', targets: [node], byMs: 120_000, forMs }),
  (node, forMs) => ({ action: 'api', targets: [], user: `system:node:${node}`, fail: 500, forMs }),
  (node, forMs) => ({ action: 'api', targets: [], user: `system:node:${node}`, hold: 'before', forMs }),
  (node, _, workload) => ({ action: 'kill', targets: podOf(workload, node) }),
  (node, forMs, workload) => ({ action: 'crash', targets: podOf(workload, node), forMs }),
  (node, forMs, workload) => ({ action: 'pause', targets: podOf(workload, node), forMs }),
  (node, forMs, workload) => ({ action: 'fail-probe', targets: podOf(workload, node), probe: 'readiness', forMs }),
  (node, forMs, workload) => ({ action: 'fail-probe', targets: podOf(workload, node), probe: 'liveness', forMs }),
  (node, forMs, workload) => ({ action: 'fail-pull', targets: podOf(workload, node), forMs })
]

/** These have the same effect wherever the leaders run, which varies between runs on threads. */
const leaderFaults = [
  (forMs, role) => ({ action: 'kill', targets: [`${role}:leader`], forMs }),
  (forMs, role) => ({ action: 'pause', targets: [`${role}:leader`], forMs }),
  (forMs, role) => ({ action: 'stop', targets: [`${role}:leader`], forMs })
]

const controlPlaneFaults = [
  ...leaderFaults,
  (forMs, role) => ({ action: 'partition', targets: [`${role}:leader`], forMs }),
  (forMs, role) => ({ action: 'lose', targets: [`${role}:leader`], share: 0.9, forMs }),
  (forMs, role) => ({ action: 'slow', targets: [`${role}:leader`], delayMs: 8_000, forMs }),
  (forMs, role) => ({ action: 'drift', targets: [`${role}:leader`], rate: 0.1, forMs }),
  (_, role) => ({ action: 'kill', targets: [`${role}:leader`] }),
  forMs => ({ action: 'kill', targets: ['control-0'], forMs }),
  forMs => ({ action: 'pause', targets: ['control-0/apiserver'], forMs }),
  forMs => ({ action: 'api', targets: [], user: 'system:kube-scheduler', fail: 500, forMs }),
  forMs => ({ action: 'slow-disk', targets: ['store:leader'], delayMs: 5_000, forMs }),
  forMs => ({ action: 'fill-disk', targets: ['store:leader'], forMs }),
  forMs => ({ action: 'fail-disk', targets: ['store:leader'], forMs }),
  () => ({ action: 'corrupt-disk', targets: ['store:leader'] })
]

const harmlessFaults = [
  machine => ({ action: 'slow', targets: [machine], delayMs: 1 }),
  machine => ({ action: 'duplicate', targets: [machine], share: 0.001 }),
  machine => ({ action: 'reorder', targets: [machine], share: 0.001 }),
  machine => ({ action: 'skew', targets: [machine], byMs: 500 }),
  machine => ({ action: 'drift', targets: [machine], rate: 1.01 }),
  machine => ({ action: 'jump', targets: [machine], byMs: 5 }),
  machine =>
    machine.startsWith('worker')
      ? { action: 'api', targets: [], user: `system:node:${machine}`, delayMs: 1 }
      : { action: 'slow-disk', targets: [machine], delayMs: 1 },
  machine =>
    machine.startsWith('worker')
      ? { action: 'kill', targets: [`${machine}/kube-proxy`], stayDown: true }
      : { action: 'api', targets: [], user: 'system:kube-scheduler', resource: 'events', fail: 500 }
]

export const isHarmless = (id: string): boolean => id.startsWith('harmless')

export function planFaults(seed: number, host: 'simulator' | 'threads') {
  const random = seededRandom(seed ^ 0x576879)
  const free = [...nodes]
  // A pod is evicted 60 to 75 s after its node fails. If the node returned just then, a race would decide instead.
  const duration = () => pick(random, [20_000, 85_000, 110_000, 600_000])
  const count = 2 + integerBelow(random, 2)
  const isReplicated = random() < 0.4
  const machines: string[] = []
  const drawFault = (index: number) => {
    const [node] = free.splice(integerBelow(random, free.length), 1) as [string]
    const isOnControlPlane = index === 0 && isReplicated
    machines.push(isOnControlPlane ? `control-${integerBelow(random, 2)}` : node)
    if (!isOnControlPlane)
      return pick(random, nodeFaults)(node, duration(), pick(random, ['bare', 'set', 'web', 'job']))
    const role = pick(random, ['store', 'scheduler', 'controller-manager'])
    return pick(random, host === 'threads' ? leaderFaults : controlPlaneFaults)(duration(), role)
  }
  const real = Array.from({ length: count }, (_, index) => ({
    atSeconds: 2 + integerBelow(random, 38),
    fault: { ...drawFault(index), id: `fault-${index}` }
  }))
  const harmless = machines.slice(0, 2).map((machine, index) => ({
    atSeconds: index,
    fault: { ...pick(random, harmlessFaults)(machine), id: `harmless-${index}` }
  }))
  // A replicated control plane takes longer to run, so only the seeds that break it have one.
  const shape = isReplicated ? { stores: 3, apiservers: 3, controllerManagers: 2, schedulers: 2 } : { stores: 1 }
  const hasTermination = real.some(({ fault }) => fault.action === 'terminate')
  return {
    options: { nodes: nodes.length, ...shape, ...(hasTermination && { zones: ['a'] }) },
    faults: [...harmless, ...real.sort((a, b) => a.atSeconds - b.atSeconds)]
  }
}
