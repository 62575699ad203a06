// Says what the link faults between a group of clients and a pod do to their calls.

import { podInfoOf, type Route, routeFinder } from '../../../faults/index.js'
import type { FloodNetwork } from '../../../kubernetes/flood/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { isRejecting, type LinkCondition, outside } from '../../../runtime/actor/index.js'

/** A share of the calls is refused on the way, gets no response, or arrives and has this much added to its time. */
export interface Passage {
  readonly share: number
  readonly fate: 'refused' | 'lost' | number
}

/** How long Linux waits before it first sends a lost packet again. Each later wait is twice as long. */
const resendMs = { handshake: 1_000, data: 200 }
const unhindered: readonly Passage[] = [{ share: 1, fate: 0 }]

export class Links {
  readonly #findRoute: ReturnType<typeof routeFinder> | undefined
  readonly #timeoutMs: number
  readonly #passages = new WeakMap<Pod, Map<string, readonly Passage[]>>()
  readonly #isolated = new Map<string, boolean>()

  constructor(network: FloodNetwork | undefined, timeoutMs: number) {
    const hasFaults = network !== undefined && Object.keys(network.links).length + network.traffic.length > 0
    this.#findRoute = hasFaults ? routeFinder(network) : undefined
    this.#timeoutMs = timeoutMs
  }

  /** Returns whether a load balancer outside the cluster would avoid the node. */
  isIsolated(node: string): boolean {
    const findRoute = this.#findRoute
    if (findRoute === undefined) return false
    return this.#isolated.getOrInsertComputed(node, () => arrivalShareOf(findRoute(outside, node)) === 0)
  }

  /** `key` identifies the list of clients. */
  passagesTo(pod: Pod, clients: readonly string[], key: string): readonly Passage[] {
    const findRoute = this.#findRoute
    if (findRoute === undefined) return unhindered
    return this.#passages
      .getOrInsertComputed(pod, () => new Map())
      .getOrInsertComputed(key, () => {
        const { node, ...info } = podInfoOf(pod)
        const peer = info.hostNetwork ? node : { node, ...info }
        const passages = clients.flatMap(client => passagesOver(findRoute(client, peer), this.#timeoutMs))
        const byFate = Map.groupBy(passages, ({ fate }) => fate)
        return [...byFate].map(([fate, same]) => ({
          fate,
          share: same.reduce((sum, { share }) => sum + share, 0) / clients.length
        }))
      })
  }
}

const survivalOf = ({ cut, loss = 0 }: LinkCondition): number => (cut === true ? 0 : 1 - loss)
const arrivalShareOf = ({ out, back }: Route): number => survivalOf(out) * survivalOf(back)
const meanDelayMs = ({ delayMs = 0, jitterMs = 0 }: LinkCondition): number => delayMs + jitterMs / 2

/** A call takes two round trips, and each is tried until it succeeds or the client gives up. */
function passagesOver(route: Route, timeoutMs: number): Passage[] {
  if (isRejecting(route.out, route.back)) return [{ share: 1, fate: 'refused' }]
  const arrival = arrivalShareOf(route)
  const roundTrips = (firstWaitMs: number): { share: number; waitMs: number }[] =>
    Array.from({ length: Math.ceil(Math.log2(timeoutMs / firstWaitMs + 1)) }, (_, losses) => ({
      share: arrival * (1 - arrival) ** losses,
      waitMs: firstWaitMs * (2 ** losses - 1) + meanDelayMs(route.out) + meanDelayMs(route.back)
    }))
  const arriving = roundTrips(resendMs.handshake)
    .flatMap(handshake =>
      roundTrips(resendMs.data).map(data => ({
        share: handshake.share * data.share,
        fate: handshake.waitMs + data.waitMs
      }))
    )
    .filter(({ share }) => share > 0)
  const lostShare = 1 - arriving.reduce((sum, { share }) => sum + share, 0)
  return lostShare > 0 ? [...arriving, { share: lostShare, fate: 'lost' }] : arriving
}
