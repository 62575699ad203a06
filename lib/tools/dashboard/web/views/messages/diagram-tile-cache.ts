// Splits a long time range into cached tiles. Each holds its filtered messages, and a rendered image for when there are
// too many arrows.
//
// The cost of a frame depends on what is visible and new, not on the size of the recording.

import type { ClusterHistory } from '../../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../../runtime/trace/index.js'
import { type Arrow, arrowsOf, type LaneIndexes, strokesOf, type TimeSpan } from '../../../views/index.js'
import type { Colours, DiagramGeometry } from './geometry.js'
import { xOf } from './geometry.js'
import { type CanvasContext, paintStrokes } from './painter.js'

const columnPx = 2
const columnsInTile = 32
const tilesMax = 256
const staleMs = 250 // A tile that may still receive messages is reused for this long before it is rebuilt.
const arrowsPerTileMax = 600 // A tile with more arrows than this keeps only its image.

interface Tile {
  readonly builtMs: number
  readonly changes: number
  readonly isFinal: boolean
  /**
   * The number of messages in the tile's range before filtering. If this and `last` are unchanged, no new message has
   * arrived.
   */
  readonly total: number
  readonly last: MessageRecord | undefined
  readonly count: number
  /** This is undefined if the tile has more than `arrowsPerTileMax` arrows. */
  readonly arrows: readonly Arrow[] | undefined
  readonly image: OffscreenCanvas | undefined
}

/** The inputs that all tiles depend on. If any of them changes, the cache is cleared. */
export interface TileSettings {
  readonly places: LaneIndexes
  readonly matches: (message: MessageRecord) => boolean
  readonly ys: readonly number[]
  readonly colours: Colours
  readonly height: number
}

export interface VisibleTiles {
  readonly count: number
  /** This is undefined if there are too many arrows. `paint` then draws their density instead. */
  readonly arrows: readonly Arrow[] | undefined
  readonly paint: (context: CanvasContext, geometry: DiagramGeometry) => void
}

export class TileCache {
  readonly #history: ClusterHistory
  readonly #tiles = new Map<string, Tile>()
  #settings: TileSettings | undefined

  constructor(history: ClusterHistory) {
    this.#history = history
  }

  tilesInRange(
    { fromUs, toUs }: TimeSpan,
    width: number,
    settings: TileSettings,
    arrowsMax: number,
    nowMs: number
  ): VisibleTiles {
    if (!isSameSettings(this.#settings, settings)) this.#tiles.clear()
    this.#settings = settings
    const columnUs = 2 ** Math.max(0, Math.round(Math.log2(((toUs - fromUs) / width) * columnPx)))
    const tileUs = columnUs * columnsInTile
    const visible: { readonly atUs: number; readonly tile: Tile }[] = []
    for (let at = Math.floor(fromUs / tileUs); at * tileUs < toUs; at++)
      visible.push({ atUs: at * tileUs, tile: this.#tile(at, columnUs, settings, nowMs) })
    let count = 0
    for (const { atUs, tile } of visible) {
      const isInside = atUs >= fromUs && atUs + tileUs <= toUs + 1
      count += isInside
        ? tile.count
        : this.#countMatches(Math.max(atUs, fromUs), Math.min(atUs + tileUs - 1, toUs), settings)
    }
    const allHaveArrows = visible.every(({ tile }) => tile.arrows !== undefined)
    const arrows = allHaveArrows ? visible.flatMap(({ tile }) => tile.arrows ?? []) : []
    return {
      count,
      arrows: allHaveArrows && arrows.length <= arrowsMax ? arrows : undefined,
      paint: (context, geometry) => {
        for (const { atUs, tile } of visible) {
          if (tile.image === undefined) continue
          const x = xOf(geometry, atUs)
          context.drawImage(tile.image, x, 0, xOf(geometry, atUs + tileUs) - x, geometry.height)
        }
      }
    }
  }

  /** The tiles at both ends reach beyond the range, so their own counts are too high. */
  #countMatches(fromUs: number, toUs: number, { matches }: TileSettings): number {
    const history = this.#history
    return history.messages.slice(history.messageCountAt(fromUs - 1), history.messageCountAt(toUs)).filter(matches)
      .length
  }

  #tile(at: number, columnUs: number, settings: TileSettings, nowMs: number): Tile {
    const key = `${this.#history.rewriteCount} ${columnUs} ${at}`
    const cached = this.#tiles.get(key)
    const { changeCount } = this.#history
    if (cached !== undefined && (cached.isFinal || cached.changes === changeCount || nowMs - cached.builtMs < staleMs))
      return cached
    const tile = this.#buildTile(at * columnUs * columnsInTile, columnUs, settings, nowMs, cached)
    this.#tiles.delete(key)
    this.#tiles.set(key, tile)
    if (this.#tiles.size > tilesMax)
      for (const oldest of [...this.#tiles.keys()].slice(0, tilesMax / 4)) this.#tiles.delete(oldest)
    return tile
  }

  /** Builds a tile. `before` is its previous version with the same settings, which is reused where possible. */
  #buildTile(fromUs: number, columnUs: number, settings: TileSettings, nowMs: number, before: Tile | undefined): Tile {
    const { messages, untilUs, changeCount } = this.#history
    const toUs = fromUs + columnUs * columnsInTile
    const [first, end] = [this.#history.messageCountAt(fromUs - 1), this.#history.messageCountAt(toUs - 1)]
    const metadata = {
      builtMs: nowMs,
      changes: changeCount,
      isFinal: untilUs - toUs > recordDelayUsMax,
      total: end - first,
      last: messages[end - 1]
    }
    if (before?.total === metadata.total && before.last === metadata.last) return { ...before, ...metadata }
    const matching = messages.slice(first, end).filter(settings.matches)
    const arrows = arrowsOf(matching, settings.places)
    const image = before?.image ?? new OffscreenCanvas(columnPx * columnsInTile, Math.max(1, settings.height))
    const context = image.getContext('2d')
    context?.clearRect(0, 0, image.width, image.height)
    if (context !== null)
      paintStrokes(context, settings.ys, settings.colours, strokesOf(arrows, fromUs, columnUs), columnPx)
    return { ...metadata, count: matching.length, arrows: arrows.length > arrowsPerTileMax ? undefined : arrows, image }
  }
}

const recordDelayUsMax = 2_000_000 // Records from a running cluster can arrive up to this late.

const isSameSettings = (a: TileSettings | undefined, b: TileSettings): boolean =>
  a !== undefined &&
  a.places === b.places &&
  a.matches === b.matches &&
  a.height === b.height &&
  a.colours === b.colours &&
  a.ys === b.ys
