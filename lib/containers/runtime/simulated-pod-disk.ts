// The simulator's implementation of the port in pod-directories-protocol.ts. It keeps the last run of each container.

import type { RunOnDisk } from '../../kubernetes/kubelet/index.js'
import { type AnyActor, definePort, machineOf } from '../../runtime/actor/index.js'
import type { PodDiskProtocol } from './pod-directories-protocol.js'

/** Returns a port factory whose ports share a disk if their owners share a machine. */
export function simulatedPodDisks(): (owner: string) => AnyActor {
  const disks = new Map<string, Map<string, readonly RunOnDisk[]>>()
  return owner => {
    const pods = disks.getOrInsertComputed(machineOf(owner), () => new Map())
    return definePort<Pick<PodDiskProtocol, 'createLog' | 'list' | 'removePod'>>({
      name: 'pod-disk',
      on: {
        createLog(_ctx, _, { uid, ...run }) {
          const others = pods.get(uid)?.filter(({ name }) => name !== run.name) ?? []
          pods.set(uid, [...others, run])
        },
        list: () => [...pods].map(([uid, runs]) => ({ uid, runs })),
        removePod: (_ctx, _, { uid }) => void pods.delete(uid)
      }
    })
  }
}
