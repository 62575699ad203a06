// Sends pod faults to the kubelets through their supervisors, which apply them again after a restart.

import { type FaultConditions, type PodAction, performOnPod } from '../../../faults/index.js'
import type { Runtime } from '../../../runtime/threads/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

export function applyPodConditions({ runtime, topology }: ClusterActors, pods: FaultConditions['pods']): void {
  const faults = pods.length === 0 ? undefined : pods
  for (const { name, children } of topology.machines) {
    const address = children.find(({ actor }) => actor === 'kubelet')?.address
    if (address === undefined) continue
    const body = { address, faults }
    runtime.deliver({
      kind: 'tell',
      from: 'root/control',
      to: `root/${name}`,
      incarnation: 0,
      id: 0,
      type: 'setFaults',
      body,
      count: 0,
      stamp: 0
    })
  }
}

export async function actOnPod(runtime: Runtime, act: PodAction): Promise<string> {
  const result = await runtime.perform(() => performOnPod(act))
  if (typeof result !== 'string') throw result
  return result
}
