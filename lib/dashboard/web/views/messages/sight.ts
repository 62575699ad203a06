// Holds the diagram's current frame, and handles its gestures and keys.

import type { Signal } from '@preact/signals'
import type { Arrow, Chain } from '../../../views/index.js'
import type { Play } from '../../play.js'
import { colouring } from '../../theme.js'
import { arrowAt, type Drawing, type Sought, type View } from './drawing.js'
import { usAt } from './ground.js'
import type { Gestures } from './hand.js'
import { move, spanOf, zoom } from './time.js'

/** The ID of the message that is under the pointer or was reached with the keyboard. */
export type Pointed = Signal<number | undefined>

const closer = 0.25
const keyShare = 0.1 // The share of the visible range that one key press pans.

export class Sight implements Gestures {
  chain: Chain | undefined
  view: View | undefined
  readonly #play: Play
  readonly #drawing: Drawing
  readonly #pointed: Pointed
  #width = 1

  constructor(play: Play, drawing: Drawing, pointed: Pointed) {
    this.#play = play
    this.#drawing = drawing
    this.#pointed = pointed
  }

  /** The arrows that the user can select. While a causal chain is followed, only its arrows are included. */
  get arrows(): readonly Arrow[] {
    if (this.view === undefined) return []
    return this.chain === undefined ? (this.view.arrows ?? []) : this.#drawing.chainArrows(this.chain, this.view.ground.span)
  }

  get focus(): Arrow | undefined {
    const id = this.#pointed.value
    return id === undefined ? undefined : this.arrows.find(({ message }) => message.id === id)
  }

  paint(canvas: HTMLCanvasElement, probe: HTMLElement, sought: Omit<Sought, 'chain' | 'kept' | 'speed'>): View | undefined {
    const pen = canvas.getContext('2d')
    const { size } = sought
    if (pen === null || size.width === 0) return undefined
    const { value: chosen } = this.#play.selection
    const kept = chosen?.what === 'actor' ? [chosen.name] : []
    const nowMs = performance.now()
    const colours = this.#drawing.colours(probe, colouring.value)
    this.view = this.#drawing.look({ ...sought, chain: this.chain, kept, speed: this.#play.speed.value }, colours, nowMs)
    this.#width = size.width
    const width = Math.round(size.width * devicePixelRatio)
    const height = Math.round(size.height * devicePixelRatio)
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
    pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0)
    this.#drawing.paint(pen, this.view, colours, this.chain, this.focus)
    return this.view
  }

  // Gestures --------------------------------------------------------------------------------------------------

  zoom(factor: number, x?: number): void {
    zoom(this.#play, factor, x === undefined || this.view === undefined ? undefined : usAt(this.view.ground, x))
  }

  move(pixels: number): void {
    const { fromUs, toUs } = spanOf(this.#play)
    move(this.#play, (pixels / this.#width) * (toUs - fromUs))
  }

  point(x: number, y: number): void {
    this.#pointed.value = this.view && arrowAt(this.view.ground, this.arrows, x, y)?.message.id
  }

  leave(): void {
    this.#pointed.value = undefined
  }

  /** Selects the focused message. If the messages are too dense to draw individually, it zooms in instead. */
  choose(x?: number): void {
    if (this.#pointed.value !== undefined) this.#play.select('message', String(this.#pointed.value))
    else if (x !== undefined && this.chain === undefined && this.view?.arrows === undefined) this.zoom(closer, x)
  }

  /** Moves the focus to the next or previous message, in the order in which they were handled. */
  step(by: 1 | -1): void {
    const { arrows } = this
    const at = arrows.findIndex(({ message }) => message.id === this.#pointed.value)
    const next = at < 0 ? arrows.at(by > 0 ? 0 : -1) : arrows[Math.max(0, Math.min(arrows.length - 1, at + by))]
    this.#pointed.value = next?.message.id
  }

  readonly press = (event: KeyboardEvent): void => {
    const act = this.#keys[event.key]
    if (act === undefined || event.ctrlKey || event.metaKey || event.altKey) return
    event.preventDefault()
    act()
  }

  readonly #keys: Readonly<Record<string, () => void>> = {
    '+': () => this.zoom(0.5),
    '=': () => this.zoom(0.5),
    '-': () => this.zoom(2),
    ArrowLeft: () => this.move(-keyShare * this.#width),
    ArrowRight: () => this.move(keyShare * this.#width),
    ArrowUp: () => this.step(-1),
    ArrowDown: () => this.step(1),
    Enter: () => this.choose()
  }
}
