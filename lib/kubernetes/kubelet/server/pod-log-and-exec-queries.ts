// The bodies of the kubelet's messages that name a pod or one of its containers.

import type { LogOptions } from '../container-runtime-interface.js'

export interface LogQuery extends LogOptions {
  readonly namespace: string
  readonly pod: string
  readonly container: string
  readonly previous?: boolean
}

export interface ExecQuery {
  readonly namespace: string
  readonly pod: string
  readonly container: string
  readonly argv: readonly string[]
  readonly stdin?: Uint8Array
  readonly timeoutMs: number
}

export interface PodQuery {
  readonly namespace: string
  readonly name: string
  /** If absent, the query applies to all containers. */
  readonly container?: string
}
