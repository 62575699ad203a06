// Records what keeps a component's request waiting. A client that gives up gets no response that could tell it.

import type { Cause } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'

export interface Stall {
  /** The actor that sent the request. A request from outside has none, and is not recorded. */
  readonly client: string | undefined
  readonly resource: string
  readonly causes: readonly Cause[]
}

/** A wait counts if it takes at least half of the time that the request has left. */
export const isStall = (waitMs: number, remainingMs: number): boolean => waitMs >= remainingMs / 2

export function recordStall(ctx: ServerContext, { client, resource, causes }: Stall): void {
  if (client !== undefined) ctx.record({ type: 'stall', client, resource, causes }, 'routine')
}
