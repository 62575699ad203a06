// Publishes the fabric's status (its actor facts) for `kabuki status`: the state of its listeners, and whether other
// hosts can reach them.

import type { ExposureStatus, SocketAddress } from '../../io/sockets/index.js'
import type { Context } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { ListenerStatus } from './listener-reconciler.js'

const movesListedMax = 20
const hostFacingListedMax = 100

export class FabricFacts {
  readonly #ctx: Context<unknown>
  readonly #listenerStatus: () => ListenerStatus
  #exposure: ExposureStatus | undefined
  #ingressMoves: readonly string[] = []

  constructor(ctx: Context<unknown>, listenerStatus: () => ListenerStatus) {
    this.#ctx = ctx
    this.#listenerStatus = listenerStatus
  }

  setExposure(exposure: ExposureStatus): void {
    if (JSON.stringify(exposure) === JSON.stringify(this.#exposure)) return
    this.#exposure = exposure
    this.publish()
  }

  setIngressMoves(address: string, moved: readonly { readonly from: number; readonly to: SocketAddress }[]): void {
    const moves = moved.map(
      ({ from, to }) => `Ingress ${joinHostPort(address, from)} at ${joinHostPort(to.address, to.port)}`
    )
    if (moves.join() === this.#ingressMoves.join()) return
    this.#ingressMoves = moves
    this.publish()
  }

  publish(): void {
    const { openCount, failingCount, moved, hostFacing } = this.#listenerStatus()
    const moves = [
      ...this.#ingressMoves,
      ...[...new Set([...hostFacing, ...moved.keys()])].map(name => `${name} at ${moved.get(name)}`)
    ]
    // `kabuki status` always shows this many entries from the start of the list.
    const hostFacingMoves = Math.min(hostFacingListedMax, this.#ingressMoves.length + hostFacing.length)
    this.#ctx.show({
      listeners: openCount,
      failing: failingCount,
      ...(moves.length > 0 && { moved: formatMoves(moves, Math.max(movesListedMax, hostFacingMoves)) }),
      ...(hostFacingMoves > 0 && { hostFacingMoves }),
      ...(this.#exposure && { isRouted: this.#exposure.isRouted, unexposed: this.#exposure.failing.join(', ') })
    })
  }
}

/** Returns text such as `TCP 127.9.0.5:8080 at 127.9.0.5:58080, …`. */
function formatMoves(moves: readonly string[], countMax: number): string {
  const entries = moves.slice(0, countMax)
  if (moves.length > countMax) entries.push(`${moves.length - countMax} more`)
  return entries.join(', ')
}
