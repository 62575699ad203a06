// Translates mouse, wheel and touch input on the diagram into panning, zooming, pointing and selecting.

export interface GestureHandler {
  /** Zooms around the position `x`. A factor below 1 zooms in. */
  zoom(factor: number, x: number): void
  /** Pans by the given number of pixels. A positive value moves forward in time. */
  pan(pixels: number): void
  hover(x: number, y: number): void
  leave(): void
  select(x: number): void
}

const dragPxMin = 4
const wheelPerZoom = 400

export class PointerInput {
  readonly #gestures: GestureHandler
  readonly #canvas: HTMLCanvasElement
  readonly #activePointers = new Map<number, { x: number; readonly startX: number }>()
  readonly #abortController = new AbortController()
  #isDrag = false

  constructor(box: HTMLElement, canvas: HTMLCanvasElement, gestures: GestureHandler) {
    this.#gestures = gestures
    this.#canvas = canvas
    const { signal } = this.#abortController
    box.addEventListener('wheel', event => this.#handleWheel(event), { signal, passive: false })
    canvas.addEventListener('pointerdown', event => this.#handlePointerDown(event), { signal })
    canvas.addEventListener('pointermove', event => this.#handlePointerMove(event), { signal })
    canvas.addEventListener('pointerleave', event => event.pointerType === 'mouse' && gestures.leave(), { signal })
    canvas.addEventListener('pointerup', event => this.#handlePointerUp(event), { signal })
    canvas.addEventListener('pointercancel', event => void this.#activePointers.delete(event.pointerId), { signal })
  }

  stop(): void {
    this.#abortController.abort()
  }

  #positionOf(event: MouseEvent): { readonly x: number; readonly y: number } {
    const { left, top } = this.#canvas.getBoundingClientRect()
    return { x: event.clientX - left, y: event.clientY - top }
  }

  #handleWheel(event: WheelEvent): void {
    event.preventDefault()
    const isHorizontal = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)
    if (isHorizontal) this.#gestures.pan(event.shiftKey && event.deltaX === 0 ? event.deltaY : event.deltaX)
    else this.#gestures.zoom(2 ** (event.deltaY / wheelPerZoom), this.#positionOf(event).x)
  }

  #handlePointerDown(event: PointerEvent): void {
    const { x, y } = this.#positionOf(event)
    this.#canvas.setPointerCapture(event.pointerId)
    if (this.#activePointers.size === 0) this.#isDrag = false
    this.#activePointers.set(event.pointerId, { x, startX: x })
    if (event.pointerType !== 'mouse') this.#gestures.hover(x, y)
  }

  #handlePointerMove(event: PointerEvent): void {
    const { x, y } = this.#positionOf(event)
    const pointer = this.#activePointers.get(event.pointerId)
    if (pointer === undefined) return this.#gestures.hover(x, y)
    if (Math.abs(x - pointer.startX) >= dragPxMin) this.#isDrag = true
    const others = [...this.#activePointers].filter(([id]) => id !== event.pointerId).map(([, other]) => other)
    const [other] = others
    if (other !== undefined) {
      const before = Math.max(10, Math.abs(pointer.x - other.x))
      this.#gestures.zoom(before / Math.max(10, Math.abs(x - other.x)), (x + other.x) / 2)
    } else if (this.#isDrag) this.#gestures.pan(pointer.x - x)
    pointer.x = x
  }

  #handlePointerUp(event: PointerEvent): void {
    this.#activePointers.delete(event.pointerId)
    if (this.#isDrag) return
    const { x, y } = this.#positionOf(event)
    this.#gestures.hover(x, y)
    this.#gestures.select(x)
  }
}
