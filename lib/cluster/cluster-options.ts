// ClusterOptions: a cluster's shape, and what else its start is given.

import { type ClusterShape, defaultShape } from '../plan/index.js'
import type { BroughtCredentials } from './pki/credentials.js'

export interface ClusterOptions extends Partial<ClusterShape> {
  /** Undefined: a temporary directory that goes with the cluster. */
  readonly dataDir?: string
  /** The first port to try for the API; the next free one is taken. */
  readonly port?: number
  /** No other port will do. */
  readonly isPortFixed?: boolean
  /** Where the API listens; default: 127.0.0.1. */
  readonly apiHost?: string
  readonly credentials?: BroughtCredentials
  /** The file that `kabuki member keys` wrote: it joins that cluster. */
  readonly memberKeys?: string
  /** On a real etcd it is what a kube-apiserver is: it keeps no record there, and asks for none. */
  readonly isUnrecorded?: boolean
  /** The first port to try for the page; the next free one is taken. Undefined: there is no page. */
  readonly pagePort?: number
  readonly seed?: number
  readonly timeScale?: number
  /** It records the requests that it serves, as clusters for tests do. */
  readonly keepsHistory?: boolean
  /** What threads load, where it is not the product's own bundle. */
  readonly rosterUrl?: string
  readonly workerUrl?: (actor: string) => string
  readonly onProgress?: (step: string) => void
  /** Aborted: it stops at once, whatever it is doing. */
  readonly signal?: AbortSignal
}

export const etcdPortsOf = ({ etcdPort, etcd, stores }: ClusterShape): readonly number[] =>
  etcdPort === 0 || etcd !== undefined ? [] : Array.from({ length: stores }, (_, index) => etcdPort + index)

/** The real etcd that keeps it, and where in it; empty: stores of its own do. */
export const keptInOf = ({ etcd }: ClusterShape): string => (etcd === undefined ? '' : `${etcd.servers.join(',')} under ${etcd.prefix}`)

export function definedOf(options: ClusterOptions): Partial<ClusterShape> {
  return Object.fromEntries(Object.entries(options).filter(([name, value]) => Object.hasOwn(defaultShape, name) && value !== undefined))
}
