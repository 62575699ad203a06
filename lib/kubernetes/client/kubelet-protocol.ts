// Defines the actor messages that a kubelet accepts, which read container logs and resource usage.

import type { Ref, Stream } from '../../runtime/actor/index.js'

export interface KubeletProtocol {
  /**
   * Streams a container's log from the requested position to its end, or with `follow` until the container exits. A
   * rejection has a `KubeletRejection` code and a message for the user.
   */
  logs(request: LogRequest): Stream<Uint8Array>
  /** Returns the resource usage of the node and its pods, as a metrics server would have it. */
  usage(): NodeUsage
}

export interface ResourceUsage {
  readonly cpuCores: number // The average over a recent time window.
  readonly cpuSeconds: number // The total CPU time since the node or container started.
  readonly memoryBytes: number
}

export interface ContainerUsage extends ResourceUsage {
  readonly name: string
  readonly startedAtMs: number // The start time, on the cluster clock.
  readonly written: ContainerDiskUsage
}

/** The disk space that a container uses on its node, excluding volumes. */
export interface ContainerDiskUsage {
  readonly rootBytes: number
  readonly logBytes: number
}

export interface PodUsage {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly startedAtMs: number
  readonly containers: readonly ContainerUsage[]
  /** These are present if the pod was not measured together with its node. */
  readonly atMs?: number
  readonly windowMs?: number
}

export interface NodeUsage extends ResourceUsage {
  readonly atMs: number // The time of the measurement, on the cluster clock.
  readonly windowMs: number // The length of the window over which `cpuCores` is averaged.
  readonly pods: readonly PodUsage[]
  readonly otherDiskBytes: number // The disk space used by anything other than pods.
}

export const usageWindowMs = 15_000
/**
 * The reasons for rejecting a log request:
 * - 'not found': the pod does not run on this node.
 * - 'bad request': the requested container instance does not exist or has not started.
 * - 'not supported': this kind of container has no log.
 */
export type KubeletRejection = 'not found' | 'bad request' | 'not supported'
export type KubeletRef = Ref<KubeletProtocol>

export interface LogRequest {
  readonly namespace: string
  readonly pod: string
  readonly container: string
  readonly follow: boolean
  readonly previous: boolean
  readonly timestamps: boolean
  readonly tailLines?: number
  readonly sinceSeconds?: number
  readonly sinceTime?: string // A time in RFC 3339 format.
  readonly limitBytes?: number
}
