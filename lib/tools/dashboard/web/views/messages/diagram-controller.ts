// Holds the diagram's current frame, and handles its gestures and keys.

import type { Signal } from '@preact/signals'
import type { Arrow, MessageHighlight } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { colourScheme } from '../../theme.js'
import { arrowAt, type DiagramFrame, type DiagramRenderer, type FrameOptions } from './diagram-renderer.js'
import { usAt } from './geometry.js'
import type { GestureHandler } from './gestures.js'
import { panBy, visibleSpan, zoom } from './time-range.js'

/** The ID of the message that is under the pointer or was reached with the keyboard. */
export type FocusedMessageId = Signal<number | undefined>

const clickZoomFactor = 0.25
const keyPanFraction = 0.1 // The share of the visible range that one key press pans.

export class DiagramController implements GestureHandler {
  chain: MessageHighlight | undefined
  frame: DiagramFrame | undefined
  readonly #dashboard: DashboardState
  readonly #renderer: DiagramRenderer
  readonly #focusedId: FocusedMessageId
  #width = 1

  constructor(dashboard: DashboardState, renderer: DiagramRenderer, focusedId: FocusedMessageId) {
    this.#dashboard = dashboard
    this.#renderer = renderer
    this.#focusedId = focusedId
  }

  /** The arrows that the user can select. While a causal chain is followed, only its arrows are included. */
  get arrows(): readonly Arrow[] {
    if (this.frame === undefined) return []
    return this.chain === undefined
      ? (this.frame.arrows ?? [])
      : this.#renderer.chainArrows(this.chain, this.frame.geometry.span)
  }

  get focus(): Arrow | undefined {
    const id = this.#focusedId.value
    return id === undefined ? undefined : this.arrows.find(({ message }) => message.id === id)
  }

  paint(
    canvas: HTMLCanvasElement,
    probe: HTMLElement,
    options: Omit<FrameOptions, 'chain' | 'pinned' | 'speed'>
  ): DiagramFrame | undefined {
    const context = canvas.getContext('2d')
    const { size } = options
    if (context === null || size.width === 0) return undefined
    const { value: selected } = this.#dashboard.selection
    const pinned = selected?.what === 'actor' ? [selected.name] : []
    const nowMs = performance.now()
    const colours = this.#renderer.colours(probe, colourScheme.value)
    this.frame = this.#renderer.computeFrame(
      { ...options, chain: this.chain, pinned, speed: this.#dashboard.speed.value },
      colours,
      nowMs
    )
    this.#width = size.width
    const width = Math.round(size.width * devicePixelRatio)
    const height = Math.round(size.height * devicePixelRatio)
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
    context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0)
    this.#renderer.paint(context, this.frame, colours, this.chain, this.focus)
    return this.frame
  }

  // Gestures --------------------------------------------------------------------------------------------------

  zoom(factor: number, x?: number): void {
    zoom(
      this.#dashboard,
      factor,
      x === undefined || this.frame === undefined ? undefined : usAt(this.frame.geometry, x)
    )
  }

  pan(pixels: number): void {
    const { fromUs, toUs } = visibleSpan(this.#dashboard)
    panBy(this.#dashboard, (pixels / this.#width) * (toUs - fromUs))
  }

  hover(x: number, y: number): void {
    this.#focusedId.value = this.frame && arrowAt(this.frame.geometry, this.arrows, x, y)?.message.id
  }

  leave(): void {
    this.#focusedId.value = undefined
  }

  /** Selects the focused message. If the messages are too dense to draw individually, it zooms in instead. */
  select(x?: number): void {
    if (this.#focusedId.value !== undefined) this.#dashboard.select('message', String(this.#focusedId.value))
    else if (x !== undefined && this.chain === undefined && this.frame?.arrows === undefined)
      this.zoom(clickZoomFactor, x)
  }

  /** Moves the focus to the next or previous message, in the order in which they were handled. */
  step(by: 1 | -1): void {
    const { arrows } = this
    const at = arrows.findIndex(({ message }) => message.id === this.#focusedId.value)
    const next = at < 0 ? arrows.at(by > 0 ? 0 : -1) : arrows[Math.max(0, Math.min(arrows.length - 1, at + by))]
    this.#focusedId.value = next?.message.id
  }

  readonly handleKeyDown = (event: KeyboardEvent): void => {
    const handler = this.#keys[event.key]
    if (handler === undefined || event.ctrlKey || event.metaKey || event.altKey) return
    event.preventDefault()
    handler()
  }

  readonly #keys: Readonly<Record<string, () => void>> = {
    '+': () => this.zoom(0.5),
    '=': () => this.zoom(0.5),
    '-': () => this.zoom(2),
    ArrowLeft: () => this.pan(-keyPanFraction * this.#width),
    ArrowRight: () => this.pan(keyPanFraction * this.#width),
    ArrowUp: () => this.step(-1),
    ArrowDown: () => this.step(1),
    Enter: () => this.select()
  }
}
