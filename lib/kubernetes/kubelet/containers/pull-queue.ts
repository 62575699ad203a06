// Lets the image pulls of a node take turns in the order of their arrival, and limits their rate
// (pkg/kubelet/images/puller.go).

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ClientContext, TokenBucket } from '../../client/index.js'
import type { PullResult } from '../container-runtime-interface.js'
import type { KubeletTiming } from '../timing.js'

/** A pull looks for its turn less often, the more are ahead of it. */
const pollMs = { each: 20, max: 1_000 }

export class PullQueue {
  readonly #ctx: ClientContext
  readonly #parallelMax: number
  readonly #bucket: TokenBucket
  /** The running pulls, followed by the waiting ones. */
  readonly #turns: object[] = []

  constructor(ctx: ClientContext, { parallelPullsMax, registryRate }: KubeletTiming) {
    this.#ctx = ctx
    this.#parallelMax = parallelPullsMax
    this.#bucket = new TokenBucket(registryRate)
  }

  /** Runs `pull` in its turn. Returns undefined if it is no longer wanted by then. */
  *run(pull: Flow<PullResult | undefined>, isWanted: () => boolean): Flow<PullResult | undefined> {
    const turn = {}
    this.#turns.push(turn)
    try {
      while (this.#aheadOf(turn) > 0) {
        yield* sleep('monotonic', Math.min(pollMs.each * this.#aheadOf(turn), pollMs.max))
        if (!isWanted()) return undefined
      }
      if (this.#bucket.tryTake(this.#ctx.nowMs)) return yield* pull
      return { ok: false, reason: 'ErrImagePull', message: 'pull QPS exceeded' }
    } finally {
      this.#turns.splice(this.#turns.indexOf(turn), 1)
    }
  }

  /** Returns how many pulls must end before this one may start. */
  #aheadOf(turn: object): number {
    return this.#turns.indexOf(turn) + 1 - this.#parallelMax
  }
}
