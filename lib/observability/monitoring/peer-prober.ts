// Measures the links between store members with probes, as etcd's transport does.
//
// A round trip does not include the time for which a probe or its reply waits in a mailbox. So a member that waits for
// its disk does not look like a slow network.

import type { MeteredMessage } from '../../runtime/actor/index.js'
import {
  CounterVector,
  counterFamily,
  exponentialBounds,
  HistogramVector,
  histogramFamily,
  type MetricFamily
} from '../../runtime/std/index.js'

export interface PeerProbe {
  /** The time on the sender's clock, which also identifies the probe. */
  readonly sentMs: number
}

export interface PeerProbeReply extends PeerProbe {
  /** How long the probe waited at the peer. */
  readonly heldMs: number
}

export interface PeerProbeProtocol {
  probe(probe: PeerProbe): void
  probed(reply: PeerProbeReply): void
}

/** This is longer than the longest delay of a slow disk, for which a probe may wait. */
const probeTimeoutMs = 15_000

export class PeerProber {
  readonly #clock: { readonly nowMs: number }
  readonly #idOf: (peer: string) => string
  readonly #arrivalsMs = new WeakMap<PeerProbe, number>()
  /** The probes that have no reply yet, oldest first. */
  #unanswered: { readonly peer: string; readonly sentMs: number }[] = []
  readonly #roundTrips = new HistogramVector(exponentialBounds(0.0001, 2, 16))
  readonly #failures = new CounterVector()

  /** `idOf` returns a member's ID in etcd's API, in hexadecimal. */
  constructor(clock: { readonly nowMs: number }, idOf: (peer: string) => string) {
    this.#clock = clock
    this.#idOf = idOf
  }

  /** Counts the probes that have timed out, and returns the probe to send to each of these peers. */
  startRound(peers: readonly string[]): PeerProbe {
    const sentMs = this.#clock.nowMs
    const isLost = (probe: PeerProbe): boolean => sentMs - probe.sentMs >= probeTimeoutMs
    for (const { peer } of this.#unanswered.filter(isLost)) this.#failures.add({ To: this.#idOf(peer) })
    for (const peer of peers) this.#failures.add({ To: this.#idOf(peer) }, 0)
    this.#unanswered = [...this.#unanswered.filter(probe => !isLost(probe)), ...peers.map(peer => ({ peer, sentMs }))]
    return { sentMs }
  }

  replyTo(probe: PeerProbe): PeerProbeReply {
    const { nowMs } = this.#clock
    return { sentMs: probe.sentMs, heldMs: nowMs - (this.#arrivalsMs.get(probe) ?? nowMs) }
  }

  arrived({ kind, type, from, body }: MeteredMessage): void {
    if (kind !== 'tell') return
    if (type === 'probe') this.#arrivalsMs.set(body as PeerProbe, this.#clock.nowMs)
    else if (type === 'probed') this.#recordReply(from, body as PeerProbeReply)
  }

  families(): MetricFamily[] {
    return [
      histogramFamily(
        'etcd_network_peer_round_trip_time_seconds',
        'The round-trip time to each other member.',
        this.#roundTrips.samples()
      ),
      counterFamily(
        'etcd_network_peer_sent_failures_total',
        'Probes to which another member did not reply.',
        this.#failures.samples()
      )
    ]
  }

  #recordReply(peer: string, { sentMs, heldMs }: PeerProbeReply): void {
    const index = this.#unanswered.findIndex(probe => probe.peer === peer && probe.sentMs === sentMs)
    if (index < 0) return // The reply is late, a duplicate, or meant for an earlier incarnation.
    this.#unanswered.splice(index, 1)
    this.#roundTrips.observe({ To: this.#idOf(peer) }, Math.max(0, this.#clock.nowMs - sentMs - heldMs))
  }
}
