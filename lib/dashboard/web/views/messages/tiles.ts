// Splits a long time range into cached tiles. Each holds its filtered messages, and a rendered image for when there are too many arrows.
//
// The cost of a frame depends on what is visible and new, not on the size of the recording.

import type { MessageRecord } from '../../../../runtime/trace/index.js'
import type { Chronicle } from '../../../cluster-history/index.js'
import { type Arrow, arrowsOf, type Places, type Span, strokesOf } from '../../../views/index.js'
import type { Colours, Ground } from './ground.js'
import { xOf } from './ground.js'
import { type Pen, paintStrokes } from './painter.js'

const columnPx = 2
const columnsInTile = 32
const tilesMax = 256
const staleMs = 250 // A tile that may still receive messages is reused for this long before it is rebuilt.
const keptMax = 600 // A tile with more arrows than this keeps only its image.

interface Tile {
  readonly madeMs: number
  readonly changes: number
  readonly isWhole: boolean
  /** The number of messages in the tile's range before filtering. If this and `last` are unchanged, no new message has arrived. */
  readonly total: number
  readonly last: MessageRecord | undefined
  readonly count: number
  /** This is undefined if the tile has more than `keptMax` arrows. */
  readonly arrows: readonly Arrow[] | undefined
  readonly picture: OffscreenCanvas | undefined
}

/** The inputs that all tiles depend on. If any of them changes, the cache is cleared. */
export interface Manner {
  readonly places: Places
  readonly wants: (message: MessageRecord) => boolean
  readonly ys: readonly number[]
  readonly colours: Colours
  readonly height: number
}

export interface Seen {
  readonly count: number
  /** This is undefined if there are too many arrows. `paint` then draws their density instead. */
  readonly arrows: readonly Arrow[] | undefined
  readonly paint: (pen: Pen, ground: Ground) => void
}

export class Tiles {
  readonly #chronicle: Chronicle
  readonly #tiles = new Map<string, Tile>()
  #manner: Manner | undefined

  constructor(chronicle: Chronicle) {
    this.#chronicle = chronicle
  }

  see({ fromUs, toUs }: Span, width: number, manner: Manner, arrowsMax: number, nowMs: number): Seen {
    if (!isSame(this.#manner, manner)) this.#tiles.clear()
    this.#manner = manner
    const columnUs = 2 ** Math.max(0, Math.round(Math.log2(((toUs - fromUs) / width) * columnPx)))
    const tileUs = columnUs * columnsInTile
    const seen: { readonly atUs: number; readonly tile: Tile }[] = []
    for (let at = Math.floor(fromUs / tileUs); at * tileUs < toUs; at++)
      seen.push({ atUs: at * tileUs, tile: this.#tile(at, columnUs, manner, nowMs) })
    const count = seen.reduce((sum, { tile }) => sum + tile.count, 0)
    const isFew = seen.every(({ tile }) => tile.arrows !== undefined)
    const arrows = isFew ? seen.flatMap(({ tile }) => tile.arrows ?? []) : []
    return {
      count,
      arrows: isFew && arrows.length <= arrowsMax ? arrows : undefined,
      paint: (pen, ground) => {
        for (const { atUs, tile } of seen) {
          if (tile.picture === undefined) continue
          const x = xOf(ground, atUs)
          pen.drawImage(tile.picture, x, 0, xOf(ground, atUs + tileUs) - x, ground.height)
        }
      }
    }
  }

  #tile(at: number, columnUs: number, manner: Manner, nowMs: number): Tile {
    const key = `${this.#chronicle.rewrites} ${columnUs} ${at}`
    const known = this.#tiles.get(key)
    const { changes } = this.#chronicle
    if (known !== undefined && (known.isWhole || known.changes === changes || nowMs - known.madeMs < staleMs)) return known
    const tile = this.#made(at * columnUs * columnsInTile, columnUs, manner, nowMs, known)
    this.#tiles.delete(key)
    this.#tiles.set(key, tile)
    if (this.#tiles.size > tilesMax) for (const oldest of [...this.#tiles.keys()].slice(0, tilesMax / 4)) this.#tiles.delete(oldest)
    return tile
  }

  /** Builds a tile. `before` is its previous version with the same settings, which is reused where possible. */
  #made(fromUs: number, columnUs: number, manner: Manner, nowMs: number, before: Tile | undefined): Tile {
    const { messages, untilUs, changes } = this.#chronicle
    const toUs = fromUs + columnUs * columnsInTile
    const [first, end] = [this.#chronicle.placeOf(fromUs - 1), this.#chronicle.placeOf(toUs - 1)]
    const outline = { madeMs: nowMs, changes, isWhole: untilUs - toUs > lateUs, total: end - first, last: messages[end - 1] }
    if (before?.total === outline.total && before.last === outline.last) return { ...before, ...outline }
    const own = messages.slice(first, end).filter(manner.wants)
    const arrows = arrowsOf(own, manner.places)
    const picture = before?.picture ?? new OffscreenCanvas(columnPx * columnsInTile, Math.max(1, manner.height))
    const pen = picture.getContext('2d')
    pen?.clearRect(0, 0, picture.width, picture.height)
    if (pen !== null) paintStrokes(pen, manner.ys, manner.colours, strokesOf(arrows, fromUs, columnUs), columnPx)
    return { ...outline, count: own.length, arrows: arrows.length > keptMax ? undefined : arrows, picture }
  }
}

const lateUs = 2_000_000 // Records from a running cluster can arrive up to this late.

const isSame = (a: Manner | undefined, b: Manner): boolean =>
  a !== undefined && a.places === b.places && a.wants === b.wants && a.height === b.height && a.colours === b.colours && a.ys === b.ys
