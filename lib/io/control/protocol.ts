// The protocol of the control port. It sends a running cluster the same requests as CLI commands such as
// `kabuki chaos`.

import type { PortKind } from '../../runtime/actor/index.js'

export const controlPort: PortKind<ControlProtocol> = { name: 'control' }

export interface ControlProtocol {
  /** Rejects with `refused` and the error message if the cluster returns an error or does not respond. */
  request(request: ControlCall): unknown
}

export interface ControlCall {
  /** The path of the cluster's control socket. */
  readonly socket: string
  readonly method: string
  readonly params: unknown
  readonly timeoutMs: number
}
