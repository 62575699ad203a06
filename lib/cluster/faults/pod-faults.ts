// Sends pod faults to the kubelets through their supervisors, which apply them again after a restart.

import { type Conditions, type PodAct, performOnPod } from '../../faults/index.js'
import type { Runtime } from '../../runtime/threads/index.js'
import type { ClusterActors } from '../cluster-info.js'

export function imposePods({ runtime, plan }: ClusterActors, pods: Conditions['pods']): void {
  const faults = pods.length === 0 ? undefined : pods
  for (const { name, children } of plan.machines) {
    const address = children.find(({ actor }) => actor === 'kubelet')?.address
    if (address === undefined) continue
    const body = { address, faults }
    runtime.deliver({ kind: 'tell', from: 'root/control', to: `root/${name}`, life: 0, id: 0, type: 'setFaults', body, count: 0, stamp: 0 })
  }
}

export async function actOnPod(runtime: Runtime, act: PodAct): Promise<string> {
  const said = await runtime.perform(() => performOnPod(act))
  if (typeof said !== 'string') throw said
  return said
}
