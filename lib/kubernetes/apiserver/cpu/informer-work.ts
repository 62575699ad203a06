// Has the controller manager and the scheduler pay for the events that their informers decode.
//
// They cannot price that work themselves, because they receive deltas.

import type { Context, Ref } from '../../../runtime/actor/index.js'
import type { CpuOwnerProtocol } from '../../client/index.js'

/** Smaller amounts are collected, so that an idle cluster needs almost no messages for them. */
const sentWorkMsMin = 10

export class InformerWork {
  readonly #ctx: Pick<Context<unknown>, 'tell'>
  readonly #unsentMs = new Map<string, number>()

  constructor(ctx: Pick<Context<unknown>, 'tell'>) {
    this.#ctx = ctx
  }

  add(component: string, addedMs: number): void {
    const workMs = (this.#unsentMs.get(component) ?? 0) + addedMs
    const isSent = workMs >= sentWorkMsMin
    this.#unsentMs.set(component, isSent ? 0 : workMs)
    if (isSent) this.#ctx.tell(component as Ref<CpuOwnerProtocol>, 'spend', { workMs })
  }
}
