// Computes and paints the message diagram. It keeps the lanes stable as time passes, and finds the arrow under the pointer.

import type { MessageRecord } from '../../../../runtime/trace/index.js'
import type { Chronicle } from '../../../cluster-history/index.js'
import {
  type Arrow,
  arrowsOf,
  type Chain,
  distanceTo,
  gapsIn,
  type Places,
  phasesOf,
  type Span,
  type Wish,
  wisher
} from '../../../views/index.js'
import { type Colours, coloursNow, endPx, type Ground, groundOf, headPx, type Size } from './ground.js'
import { Lineup } from './lineup.js'
import { paintNames } from './names.js'
import { dotPx, endsOf, type Mark, type Pen, paintArrows, paintFocus, paintGaps, paintLane, paintTime } from './painter.js'
import { type Seen, Tiles } from './tiles.js'

const arrowsMax = 2_000 // The most arrows that are drawn individually.
const rawMax = 2_500 // Up to this many messages are filtered again for each frame. Larger ranges use cached tiles.
const marksMax = 300
const reachPx = 9

export interface Sought {
  readonly size: Size
  readonly span: Span
  readonly wish: Wish
  readonly chain: Chain | undefined
  /** The actors that always get their own lane, even if they are idle. */
  readonly kept: readonly string[]
  readonly speed: number
}

export interface View {
  readonly ground: Ground
  /** The number of messages in the time range that match the filter. */
  readonly count: number
  /** This is undefined if there are too many arrows to draw individually. */
  readonly arrows: readonly Arrow[] | undefined
}

interface Few {
  readonly count: number
  readonly arrows: readonly Arrow[]
}

export class Drawing {
  readonly #chronicle: Chronicle
  readonly #tiles: Tiles
  readonly #lineup: Lineup
  #wishKey = ''
  #wants: (message: MessageRecord) => boolean = () => true
  #ys: readonly number[] = []
  #seen: Seen | undefined
  #looked: { readonly of: readonly unknown[]; readonly few: Few } = { of: [], few: { count: 0, arrows: [] } }
  #followed: { readonly chain?: Chain; readonly places?: Places; readonly arrows: readonly Arrow[] } = { arrows: [] }
  #colours: Colours | undefined
  #colouring = ''
  #isStill = true

  constructor(chronicle: Chronicle) {
    this.#chronicle = chronicle
    this.#tiles = new Tiles(chronicle)
    this.#lineup = new Lineup(chronicle)
  }

  /** Returns the colours from the style sheet. They are cached until the theme changes. */
  colours(probe: HTMLElement, colouring: string): Colours {
    if (this.#colours === undefined || colouring !== this.#colouring) this.#colours = coloursNow(probe)
    this.#colouring = colouring
    return this.#colours
  }

  look({ size, span, wish, chain, kept, speed }: Sought, colours: Colours, nowMs: number): View {
    this.#wish(wish)
    this.#isStill = speed === 0
    this.#lineup.arrange(
      { height: size.height, span, chain, kept, wants: this.#wants, isNarrow: wish.party !== undefined || wish.text !== '', speed },
      nowMs
    )
    const ground = groundOf(size, span, this.#lineup.lanes)
    if (ground.ys.join() !== this.#ys.join()) this.#ys = ground.ys
    const few = this.#few(span)
    this.#seen = undefined
    if (few !== undefined) return { ground, ...few }
    const manner = { places: this.#lineup.places, wants: this.#wants, ys: this.#ys, colours, height: size.height }
    this.#seen = this.#tiles.see(span, size.width, manner, arrowsMax, nowMs)
    return { ground, count: this.#seen.count, arrows: this.#seen.arrows }
  }

  /** Computes the matching arrows without using tiles. Returns undefined if the range has too many messages. */
  #few({ fromUs, toUs }: Span): Few | undefined {
    const chronicle = this.#chronicle
    if (chronicle.placeOf(toUs) - chronicle.placeOf(fromUs) > rawMax) return undefined
    const { places } = this.#lineup
    const of = [places, this.#wants, fromUs, toUs, chronicle.changes]
    if (of.some((value, at) => value !== this.#looked.of[at])) {
      const wanted = chronicle.messagesBetween(fromUs, toUs).filter(this.#wants)
      this.#looked = { of, few: { count: wanted.length, arrows: arrowsOf(wanted, places) } }
    }
    return this.#looked.few.arrows.length > arrowsMax ? undefined : this.#looked.few
  }

  #wish(wish: Wish): void {
    const key = JSON.stringify([[...wish.topics], wish.text, wish.party])
    if (key === this.#wishKey) return
    this.#wishKey = key
    this.#wants = wisher(wish)
  }

  // Painting --------------------------------------------------------------------------------------------------

  paint(pen: Pen, { ground, arrows }: View, colours: Colours, chain: Chain | undefined, focus: Arrow | undefined): void {
    pen.clearRect(0, 0, ground.width, ground.height)
    paintGaps(pen, ground, colours, gapsIn(this.#chronicle.gaps, ground.span))
    paintTime(pen, ground, colours, this.#marks(ground.span))
    for (const [at, { key, actors }] of ground.lanes.entries()) {
      const states = actors.length === 1 ? this.#chronicle.actorStates(key) : []
      const phases = states.length > 0 ? phasesOf(states, ground.span) : [{ ...ground.span, look: 'up' as const }]
      paintLane(pen, ground, colours, ground.ys[at] as number, phases)
    }
    pen.save()
    pen.beginPath()
    // Clip at the displayed time, so that a message in flight is drawn only as far as it has travelled.
    pen.rect(0, headPx, ground.width - endPx + dotPx, ground.height - headPx)
    pen.clip()
    const faded = chain !== undefined
    if (arrows !== undefined) paintArrows(pen, ground, colours, arrows, faded)
    else {
      pen.globalAlpha = faded ? 0.2 : 1
      this.#seen?.paint(pen, ground)
      pen.globalAlpha = 1
    }
    const followed = chain && this.chainArrows(chain, ground.span).slice(0, arrowsMax)
    if (followed !== undefined) paintArrows(pen, ground, colours, followed, false)
    paintNames(pen, ground, colours, followed ?? arrows ?? [], this.#isStill, this.#chronicle)
    if (focus !== undefined) paintFocus(pen, ground, colours, focus)
    pen.restore()
  }

  /** Returns all visible arrows of the followed chain, ignoring the filters. */
  chainArrows(chain: Chain, { fromUs, toUs }: Span): readonly Arrow[] {
    const { places } = this.#lineup
    if (this.#followed.chain !== chain || this.#followed.places !== places)
      this.#followed = { chain, places, arrows: arrowsOf(chain.messages, places) }
    return this.#followed.arrows.filter(({ message }) => message.atUs >= fromUs && message.sentUs <= toUs)
  }

  #marks({ fromUs, toUs }: Span): Mark[] {
    return this.#chronicle
      .eventsBetween(fromUs, toUs)
      .flatMap((event): Mark[] => {
        if (event.what === 'deed') return [{ atUs: event.atUs, text: event.text, colour: event.isHarm ? 'bad' : 'soft' }]
        if (event.what === 'verdict') return [{ atUs: event.atUs, text: `violation: ${event.guarantee}`, colour: 'bad' }]
        if (event.what === 'watch') return []
        return event.event === 'became leader' ? [{ atUs: event.atUs, text: `term ${event.fields.term}`, colour: 'lead' }] : []
      })
      .slice(-marksMax)
  }
}

/** Returns the arrow nearest to the point, or undefined if none is within `reachPx`. */
export function arrowAt(ground: Ground, arrows: readonly Arrow[], x: number, y: number): Arrow | undefined {
  let nearest: Arrow | undefined
  let best = reachPx
  for (const arrow of arrows) {
    const far = distanceTo(endsOf(ground, arrow), x, y)
    if (far >= best) continue
    best = far
    nearest = arrow
  }
  return nearest
}
