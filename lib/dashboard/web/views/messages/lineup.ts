// Chooses the diagram's lanes from the actors that are active in the visible range. While time runs, an idle lane stays for a while.

import type { MessageRecord } from '../../../../runtime/trace/index.js'
import type { Chronicle } from '../../../cluster-history/index.js'
import {
  type Chain,
  type Lane,
  lanesOf,
  type Places,
  placesOf,
  type Span,
  speakerOf,
  struckIn,
  type Talk,
  talkIn
} from '../../../views/index.js'
import { heightOf, lanesWithin } from './ground.js'

/** How long an idle lane stays, in real time. This keeps the lane of a kubelet, which reports every 10 s, from flickering. */
const staysUs = 12_000_000
const everyMs = 250
const betweenMax = 5_000 // If the range has more messages than this, those still in flight are ignored.
const triesMax = 4
const lanesMin = 4

export interface Company {
  readonly height: number
  readonly span: Span
  readonly chain: Chain | undefined
  /** The actors that always get their own lane, even if they are idle. */
  readonly kept: readonly string[]
  readonly wants: (message: MessageRecord) => boolean
  /** Whether a text or actor filter is active. Actors without matching messages then get no lane. */
  readonly isNarrow: boolean
  /** The playback speed. At 0, updates are not throttled, because no further frame may follow. */
  readonly speed: number
}

export class Lineup {
  lanes: readonly Lane[] = []
  places: Places = new Map()
  readonly #chronicle: Chronicle
  #for: readonly unknown[] = []
  #then = ''
  #madeMs = Number.NEGATIVE_INFINITY

  constructor(chronicle: Chronicle) {
    this.#chronicle = chronicle
  }

  /** Recomputes the lanes. This happens immediately if the options change, and at most once per `everyMs` during playback. */
  arrange(company: Company, nowMs: number): void {
    const { height, chain, kept, wants, speed, span } = company
    const asked = [height, chain?.chosen.id, chain?.messages.length, wants, ...kept]
    const isSame = asked.length === this.#for.length && asked.every((value, at) => value === this.#for[at])
    const then = `${span.fromUs} ${span.toUs} ${this.#chronicle.changes} ${speed}`
    if (isSame && (then === this.#then || (speed > 0 && this.lanes.length > 0 && nowMs - this.#madeMs < everyMs))) return
    this.#then = then
    this.#for = asked
    this.#madeMs = nowMs
    const lanes = this.#lanesNow(company)
    if (lanes.length === 0 || lanes.map(nameOf).join() === this.lanes.map(nameOf).join()) return
    this.lanes = lanes
    this.places = placesOf(lanes)
  }

  #lanesNow(company: Company): Lane[] {
    const { height, span, chain, kept, isNarrow } = company
    // When a causal chain is selected, its actors get the lanes instead of the busiest ones.
    const talk = chain === undefined ? this.#talk(company) : talkIn(chain.messages, 0, chain.messages.length, () => true)
    const own = new Set(kept)
    if (chain !== undefined) own.add(speakerOf(chain.chosen.from)).add(speakerOf(chain.chosen.to))
    else if (!isNarrow) for (const address of struckIn(this.#chronicle, span)) own.add(address)
    const before = this.lanes.map(({ key }) => key)
    // Each machine's name needs space, so the number of lanes that fit depends on which are chosen. Retry with fewer until they fit.
    let lanesMax = lanesWithin(height)
    for (let tries = 0; ; tries++) {
      const lanes = lanesOf(talk, own, lanesMax, before)
      const lacking = heightOf(lanes) - height
      if (lacking <= 0 || lanesMax <= lanesMin || tries === triesMax) return lanes
      lanesMax = Math.max(lanesMin, lanesMax - Math.max(1, Math.ceil((lacking / heightOf(lanes)) * lanes.length)))
    }
  }

  #talk({ span: { fromUs, toUs }, wants, speed }: Company): Talk {
    const chronicle = this.#chronicle
    const sinceUs = Math.min(fromUs, toUs - staysUs * Math.min(1, speed))
    const [first, last] = [chronicle.placeOf(sinceUs), chronicle.placeOf(toUs)]
    if (last - first > betweenMax) return talkIn(chronicle.messages, first, last, wants)
    const messages = chronicle.messagesBetween(sinceUs, toUs)
    return talkIn(messages, 0, messages.length, wants)
  }
}

const nameOf = ({ key, actors }: Lane): string => `${key}:${actors.length}`
