// Publishes the fabric's status (its actor facts) for `kabuki status`: the state of its listeners, and whether other
// hosts can reach them.

import type { ExposureStatus } from '../../io/sockets/index.js'
import type { Context } from '../../runtime/actor/index.js'
import type { ListenerStatus } from './listener-reconciler.js'

const movesListedMax = 20

export class FabricFacts {
  readonly #ctx: Context<unknown>
  readonly #listenerStatus: () => ListenerStatus
  #exposure: ExposureStatus | undefined

  constructor(ctx: Context<unknown>, listenerStatus: () => ListenerStatus) {
    this.#ctx = ctx
    this.#listenerStatus = listenerStatus
  }

  setExposure(exposure: ExposureStatus): void {
    if (JSON.stringify(exposure) === JSON.stringify(this.#exposure)) return
    this.#exposure = exposure
    this.publish()
  }

  publish(): void {
    const { openCount, failingCount, moved } = this.#listenerStatus()
    this.#ctx.show({
      listeners: openCount,
      failing: failingCount,
      ...(moved.size > 0 && { moved: formatMoves(moved) }),
      ...(this.#exposure && { isRouted: this.#exposure.isRouted, unexposed: this.#exposure.failing.join(', ') })
    })
  }
}

/** Returns text such as `TCP 127.9.0.5:8080 at 127.9.0.5:58080, …`. */
function formatMoves(moved: ReadonlyMap<string, string>): string {
  const entries = [...moved].slice(0, movesListedMax).map(([name, address]) => `${name} at ${address}`)
  if (moved.size > movesListedMax) entries.push(`${moved.size - movesListedMax} more`)
  return entries.join(', ')
}
