// control: a port that asks what commands ask of a running cluster: `kabuki chaos` and the like.

import type { PortKind } from '../../runtime/actor/index.js'

export const controlPort: PortKind<ControlProtocol> = { name: 'control' }

export interface ControlProtocol {
  /** Refused with `refused` and the cluster's own words, when it says no or does not answer. */
  request(request: ControlCall): unknown
}

export interface ControlCall {
  /** The path of the cluster's control socket. */
  readonly socket: string
  readonly method: string
  readonly params: unknown
  readonly timeoutMs: number
}
