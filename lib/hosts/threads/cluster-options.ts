// The options for starting a cluster, such as its size, data directory and ports.

import { type ClusterConfig, defaultClusterConfig } from '../../kubernetes/topology/index.js'
import type { ClusterExport } from '../../tools/exports/index.js'
import type { ProvidedCredentials } from './pki/credentials.js'

export interface ClusterOptions extends Partial<ClusterConfig> {
  /** If undefined, a temporary directory is used and removed with the cluster. */
  readonly dataDir?: string
  /** The new cluster starts as this one was. Its data directory must be new. */
  readonly export?: ClusterExport
  /** Skips the system calls that sync `dataDir`, as etcd's `--unsafe-no-fsync` does. */
  readonly skipsSyncs?: boolean
  /** The first port to try for the API. If it is taken, the next free port is used. */
  readonly port?: number
  /** Fail if `port` is taken. */
  readonly isPortFixed?: boolean
  /** The address on which the API listens. The default is 127.0.0.1. */
  readonly apiHost?: string
  readonly credentials?: ProvidedCredentials
  /** Join the cluster whose keys `kabuki member keys` wrote to this file. */
  readonly memberKeys?: string
  /** Use an external etcd as kube-apiserver does, without a membership record. */
  readonly isUnrecorded?: boolean
  /** The first port to try for the dashboard. If undefined, there is no dashboard. */
  readonly pagePort?: number
  readonly seed?: number
  readonly timeScale?: number
  /** Record the requests that the API serves. */
  readonly keepsHistory?: boolean
  /** Measure what `metricsPort` would serve, for the `series` of an experiment. */
  readonly isMetered?: boolean
  /** Run the control plane and the kubelets in the main thread, where faults cannot kill or pause them. */
  readonly usesMainThread?: boolean
  /** Treat the user's images as mocks, and simulate everything else in a pod. */
  readonly runsMocks?: boolean
  /** Whether a shell removes the temporary directories if this process is killed. It has no effect on Windows. */
  readonly cleansUpAfterKill?: boolean
  /** The module that threads load instead of the package's bundle. */
  readonly catalogUrl?: string
  readonly workerUrl?: (actor: string) => string
  readonly onProgress?: (step: string) => void
  /** Aborting stops the cluster immediately. */
  readonly signal?: AbortSignal
}

export const etcdPortsOf = ({ etcdPort, etcd, stores }: ClusterConfig): readonly number[] =>
  etcdPort === 0 || etcd !== undefined ? [] : Array.from({ length: stores }, (_, index) => etcdPort + index)

/** The endpoints and prefix of the external etcd. Empty if the cluster has its own store. */
export const describeExternalEtcd = ({ etcd }: ClusterConfig): string =>
  etcd === undefined ? '' : `${etcd.servers.join(',')} under ${etcd.prefix}`

export function pickConfigOptions(options: ClusterOptions): Partial<ClusterConfig> {
  return Object.fromEntries(
    Object.entries(options).filter(([name, value]) => Object.hasOwn(defaultClusterConfig, name) && value !== undefined)
  )
}
