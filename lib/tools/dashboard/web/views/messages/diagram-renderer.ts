// Computes and paints the message diagram. It keeps the lanes stable as time passes, and finds the arrow under the
// pointer.

import type { ClusterHistory } from '../../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../../runtime/trace/index.js'
import {
  type Arrow,
  arrowsOf,
  compileMessageFilter,
  distanceTo,
  eventsWithAdvances,
  gapsIn,
  type LaneIndexes,
  type MessageFilter,
  type MessageHighlight,
  phasesOf,
  type TimeSpan
} from '../../../views/index.js'
import { paintArrowLabels } from './arrow-labels.js'
import { TileCache, type VisibleTiles } from './diagram-tile-cache.js'
import {
  type Colours,
  computeGeometry,
  type DiagramGeometry,
  headerPx,
  readColours,
  rightMarginPx,
  type Size
} from './geometry.js'
import { LaneSelector } from './lane-selector.js'
import {
  arrowSegment,
  type CanvasContext,
  type DiagramMark,
  dotPx,
  paintArrows,
  paintFocus,
  paintGaps,
  paintLane,
  paintTimeAxis
} from './painter.js'

const arrowsMax = 2_000 // The most arrows that are drawn individually.
// Up to this many messages are filtered again for each frame. Larger ranges use cached tiles.
const untiledMessagesMax = 2_500
const marksMax = 300
const hitRadiusPx = 9

export interface FrameOptions {
  readonly size: Size
  readonly span: TimeSpan
  readonly filter: MessageFilter
  readonly chain: MessageHighlight | undefined
  /** The actors that always get their own lane, even if they are idle. */
  readonly pinned: readonly string[]
  readonly speed: number
}

export interface DiagramFrame {
  readonly geometry: DiagramGeometry
  /** The number of messages in the time range that match the filter. */
  readonly count: number
  /** This is undefined if there are too many arrows to draw individually. */
  readonly arrows: readonly Arrow[] | undefined
}

interface DirectArrows {
  readonly count: number
  readonly arrows: readonly Arrow[]
}

export class DiagramRenderer {
  readonly #history: ClusterHistory
  readonly #tiles: TileCache
  readonly #laneSelector: LaneSelector
  #filterKey = ''
  #matches: (message: MessageRecord) => boolean = () => true
  #ys: readonly number[] = []
  #visibleTiles: VisibleTiles | undefined
  #directCache: { readonly inputs: readonly unknown[]; readonly direct: DirectArrows } = {
    inputs: [],
    direct: { count: 0, arrows: [] }
  }
  #chainCache: { readonly chain?: MessageHighlight; readonly places?: LaneIndexes; readonly arrows: readonly Arrow[] } =
    { arrows: [] }
  #colours: Colours | undefined
  #colourScheme = ''
  #isPaused = true

  constructor(history: ClusterHistory) {
    this.#history = history
    this.#tiles = new TileCache(history)
    this.#laneSelector = new LaneSelector(history)
  }

  /** Returns the colours from the style sheet. They are cached until the theme changes. */
  colours(probe: HTMLElement, colourScheme: string): Colours {
    if (this.#colours === undefined || colourScheme !== this.#colourScheme) this.#colours = readColours(probe)
    this.#colourScheme = colourScheme
    return this.#colours
  }

  computeFrame(
    { size, span, filter, chain, pinned, speed }: FrameOptions,
    colours: Colours,
    nowMs: number
  ): DiagramFrame {
    this.#setFilter(filter)
    this.#isPaused = speed === 0
    this.#laneSelector.update(
      {
        height: size.height,
        span,
        chain,
        pinned,
        matches: this.#matches,
        isFiltered: filter.party !== undefined || filter.text !== '',
        speed
      },
      nowMs
    )
    const geometry = computeGeometry(size, span, this.#laneSelector.lanes)
    if (geometry.ys.join() !== this.#ys.join()) this.#ys = geometry.ys
    const direct = this.#directArrows(span)
    this.#visibleTiles = undefined
    if (direct !== undefined) return { geometry, ...direct }
    const tileSettings = {
      places: this.#laneSelector.places,
      matches: this.#matches,
      ys: this.#ys,
      colours,
      height: size.height
    }
    this.#visibleTiles = this.#tiles.tilesInRange(span, size.width, tileSettings, arrowsMax, nowMs)
    return { geometry, count: this.#visibleTiles.count, arrows: this.#visibleTiles.arrows }
  }

  /** Computes the matching arrows without using tiles. Returns undefined if the range has too many messages. */
  #directArrows({ fromUs, toUs }: TimeSpan): DirectArrows | undefined {
    const history = this.#history
    if (history.messageCountAt(toUs) - history.messageCountAt(fromUs) > untiledMessagesMax) return undefined
    const { places } = this.#laneSelector
    const inputs = [places, this.#matches, fromUs, toUs, history.changeCount]
    if (inputs.some((value, at) => value !== this.#directCache.inputs[at])) {
      const matching = history.messagesBetween(fromUs, toUs).filter(this.#matches)
      this.#directCache = { inputs, direct: { count: matching.length, arrows: arrowsOf(matching, places) } }
    }
    return this.#directCache.direct.arrows.length > arrowsMax ? undefined : this.#directCache.direct
  }

  #setFilter(filter: MessageFilter): void {
    const key = JSON.stringify([[...filter.topics], filter.text, filter.party])
    if (key === this.#filterKey) return
    this.#filterKey = key
    this.#matches = compileMessageFilter(filter)
  }

  // Painting --------------------------------------------------------------------------------------------------

  paint(
    context: CanvasContext,
    { geometry, arrows }: DiagramFrame,
    colours: Colours,
    chain: MessageHighlight | undefined,
    focus: Arrow | undefined
  ): void {
    context.clearRect(0, 0, geometry.width, geometry.height)
    paintGaps(context, geometry, colours, gapsIn(this.#history.gaps, geometry.span))
    paintTimeAxis(context, geometry, colours, this.#marks(geometry.span))
    for (const [at, { key, actors }] of geometry.lanes.entries()) {
      const states = actors.length === 1 ? this.#history.actorStates(key) : []
      const phases = states.length > 0 ? phasesOf(states, geometry.span) : [{ ...geometry.span, status: 'up' as const }]
      paintLane(context, geometry, colours, geometry.ys[at] as number, phases)
    }
    context.save()
    context.beginPath()
    // Clip at the displayed time, so that a message in flight is drawn only as far as it has travelled.
    context.rect(0, headerPx, geometry.width - rightMarginPx + dotPx, geometry.height - headerPx)
    context.clip()
    const faded = chain !== undefined
    if (arrows !== undefined) paintArrows(context, geometry, colours, arrows, faded)
    else {
      context.globalAlpha = faded ? 0.2 : 1
      this.#visibleTiles?.paint(context, geometry)
      context.globalAlpha = 1
    }
    const followed = chain && this.chainArrows(chain, geometry.span).slice(0, arrowsMax)
    if (followed !== undefined) paintArrows(context, geometry, colours, followed, false)
    paintArrowLabels(context, geometry, colours, followed ?? arrows ?? [], this.#isPaused, this.#history)
    if (focus !== undefined) paintFocus(context, geometry, colours, focus)
    context.restore()
  }

  /** Returns all visible arrows of the followed chain, ignoring the filters. */
  chainArrows(chain: MessageHighlight, { fromUs, toUs }: TimeSpan): readonly Arrow[] {
    const { places } = this.#laneSelector
    if (this.#chainCache.chain !== chain || this.#chainCache.places !== places)
      this.#chainCache = { chain, places, arrows: arrowsOf(chain.messages, places) }
    return this.#chainCache.arrows.filter(({ message }) => message.atUs >= fromUs && message.sentUs <= toUs)
  }

  #marks({ fromUs, toUs }: TimeSpan): DiagramMark[] {
    return eventsWithAdvances(this.#history, fromUs, toUs)
      .flatMap((event): DiagramMark[] => {
        if (event.what === 'deed')
          return [{ atUs: event.atUs, text: event.text, colour: event.isHarm ? 'bad' : 'soft' }]
        if (event.what === 'verdict')
          return [{ atUs: event.atUs, text: `violation: ${event.guarantee}`, colour: 'bad' }]
        if (event.what === 'watch') return []
        return event.event === 'became leader'
          ? [{ atUs: event.atUs, text: `term ${event.fields.term}`, colour: 'lead' }]
          : []
      })
      .slice(-marksMax)
  }
}

/** Returns the arrow nearest to the point, or undefined if none is within `hitRadiusPx`. */
export function arrowAt(geometry: DiagramGeometry, arrows: readonly Arrow[], x: number, y: number): Arrow | undefined {
  let nearest: Arrow | undefined
  let best = hitRadiusPx
  for (const arrow of arrows) {
    const distance = distanceTo(arrowSegment(geometry, arrow), x, y)
    if (distance >= best) continue
    best = distance
    nearest = arrow
  }
  return nearest
}
