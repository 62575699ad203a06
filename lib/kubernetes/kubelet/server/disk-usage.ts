// Computes the disk usage of a node's pods in the format of /stats/summary.

import type { Flow } from '../../../runtime/actor/index.js'
import type { NodeUsage, PodUsage } from '../../client/index.js'
import { formatTime } from '../../object/index.js'
import { diskBackedVolumes } from '../eviction/local-storage.js'
import { capacityOf } from '../eviction/thresholds.js'
import type { KubeletRouteDeps } from './route-interface.js'

export interface DiskUsage {
  readonly node: object
  /** Builds the filesystem stats for this usage. */
  fsStats(usedBytes: number): object
  /** Returns the stats of a pod's emptyDir volumes, named as in the pod spec. */
  volumes(uid: string): readonly object[]
  pod(pod: PodUsage): object
}

export function* diskUsage({ facts, workers, runtimes }: KubeletRouteDeps, usage: NodeUsage): Flow<DiskUsage> {
  const names = new Map([...workers.values()].map(({ uid, pod }) => [uid, diskBackedVolumes(pod)]))
  const bytes = yield* runtimes.measure([...workers.values()], ({ uid }) => names.get(uid) ?? [])
  const volumesOf = (uid: string): readonly (readonly [name: string, bytes: number])[] =>
    (names.get(uid) ?? []).map(name => [name.slice(uid.length + 1), bytes[name] ?? 0])
  const bytesOf = ({ uid, containers }: PodUsage): number =>
    containers.reduce((sum, { written }) => sum + written.rootBytes + written.logBytes, 0) +
    volumesOf(uid).reduce((sum, [, volumeBytes]) => sum + volumeBytes, 0)
  const capacityBytes = capacityOf(facts.capacity).disk
  const totalBytes = usage.pods.reduce((sum, pod) => sum + bytesOf(pod), usage.otherDiskBytes)
  const availableBytes = Math.max(0, capacityBytes - totalBytes)
  const time = formatTime(usage.atMs)
  const fsStats = (usedBytes: number): object => ({ time, availableBytes, capacityBytes, usedBytes })
  return {
    node: fsStats(totalBytes),
    fsStats,
    volumes: uid => volumesOf(uid).map(([name, volumeBytes]) => ({ ...fsStats(volumeBytes), name })),
    pod: pod => fsStats(bytesOf(pod))
  }
}
