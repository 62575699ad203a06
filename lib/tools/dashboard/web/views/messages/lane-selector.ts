// Chooses the diagram's lanes from the actors that are active in the visible range. While time runs, an idle lane stays
// for a while.

import type { ClusterHistory } from '../../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../../runtime/trace/index.js'
import {
  assignLanes,
  countMessagesByActor,
  disruptedActorsIn,
  indexLanes,
  type Lane,
  type LaneIndexes,
  type MessageCounts,
  type MessageHighlight,
  participantOf,
  type TimeSpan
} from '../../../views/index.js'
import { heightOf, lanesWithin } from './geometry.js'

/**
 * How long an idle lane stays, in real time. This keeps the lane of a kubelet, which reports every 10 s, from
 * flickering.
 */
const idleLaneRetentionUs = 12_000_000
const refreshMs = 250
const inFlightScanMax = 5_000 // If the range has more messages than this, those still in flight are ignored.
const triesMax = 4
const lanesMin = 4

export interface LaneOptions {
  readonly height: number
  readonly span: TimeSpan
  readonly chain: MessageHighlight | undefined
  /** The actors that always get their own lane, even if they are idle. */
  readonly pinned: readonly string[]
  readonly matches: (message: MessageRecord) => boolean
  /**
   * Whether a text or actor filter is active. An actor that died or was paused then gets no lane for that reason alone.
   */
  readonly isFiltered: boolean
  /** The playback speed. At 0, updates are not throttled, because no further frame may follow. */
  readonly speed: number
}

export class LaneSelector {
  lanes: readonly Lane[] = []
  places: LaneIndexes = new Map()
  readonly #history: ClusterHistory
  #lastInputs: readonly unknown[] = []
  #lastRangeKey = ''
  #updatedMs = Number.NEGATIVE_INFINITY

  constructor(history: ClusterHistory) {
    this.#history = history
  }

  /**
   * Recomputes the lanes. During playback this happens at most once per `refreshMs`, unless the height, the chain, the
   * filter or the pinned actors have changed.
   */
  update(options: LaneOptions, nowMs: number): void {
    const { height, chain, pinned, matches, speed, span } = options
    const inputs = [height, chain?.selected?.id, chain?.messages[0], chain?.messages.length, matches, ...pinned]
    const isSame =
      inputs.length === this.#lastInputs.length && inputs.every((value, at) => value === this.#lastInputs[at])
    const rangeKey = `${span.fromUs} ${span.toUs} ${this.#history.changeCount} ${speed}`
    if (
      isSame &&
      (rangeKey === this.#lastRangeKey || (speed > 0 && this.lanes.length > 0 && nowMs - this.#updatedMs < refreshMs))
    )
      return
    this.#lastRangeKey = rangeKey
    this.#lastInputs = inputs
    this.#updatedMs = nowMs
    const lanes = this.#computeLanes(options)
    if (lanes.length === 0 || lanes.map(signatureOf).join() === this.lanes.map(signatureOf).join()) return
    this.lanes = lanes
    this.places = indexLanes(lanes)
  }

  #computeLanes(options: LaneOptions): Lane[] {
    const { height, span, pinned, isFiltered } = options
    const chain = options.chain?.messages.length === 0 ? undefined : options.chain
    // When a causal chain is selected, its actors get the lanes instead of the busiest ones.
    const traffic =
      chain === undefined
        ? this.#countTraffic(options)
        : countMessagesByActor(chain.messages, 0, chain.messages.length, () => true)
    const dedicated = new Set(pinned)
    if (chain?.selected !== undefined)
      dedicated.add(participantOf(chain.selected.from)).add(participantOf(chain.selected.to))
    else if (!isFiltered) for (const address of disruptedActorsIn(this.#history, span)) dedicated.add(address)
    const before = this.lanes.map(({ key }) => key)
    // Each machine's name needs space, so the number of lanes that fit depends on which are chosen. Retry with fewer
    // until they fit.
    let lanesMax = lanesWithin(height)
    for (let tries = 0; ; tries++) {
      const lanes = assignLanes(traffic, dedicated, lanesMax, before)
      const overflowPx = heightOf(lanes) - height
      if (overflowPx <= 0 || lanesMax <= lanesMin || tries === triesMax) return lanes
      lanesMax = Math.max(lanesMin, lanesMax - Math.max(1, Math.ceil((overflowPx / heightOf(lanes)) * lanes.length)))
    }
  }

  #countTraffic({ span: { fromUs, toUs }, matches, speed }: LaneOptions): MessageCounts {
    const history = this.#history
    const sinceUs = Math.min(fromUs, toUs - idleLaneRetentionUs * Math.min(1, speed))
    const [first, last] = [history.messageCountAt(sinceUs), history.messageCountAt(toUs)]
    if (last - first > inFlightScanMax) return countMessagesByActor(history.messages, first, last, matches)
    const messages = history.messagesBetween(sinceUs, toUs)
    return countMessagesByActor(messages, 0, messages.length, matches)
  }
}

const signatureOf = ({ key, actors }: Lane): string => `${key}:${actors.length}`
