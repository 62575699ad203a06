// Translates mouse, wheel and touch input on the diagram into panning, zooming, pointing and selecting.

export interface Gestures {
  /** Zooms around the position `x`. A factor below 1 zooms in. */
  zoom(factor: number, x: number): void
  /** Pans by the given number of pixels. A positive value moves forward in time. */
  move(pixels: number): void
  point(x: number, y: number): void
  leave(): void
  choose(x: number): void
}

const dragPxMin = 4
const wheelPerZoom = 400

export class Hand {
  readonly #gestures: Gestures
  readonly #canvas: HTMLCanvasElement
  readonly #down = new Map<number, { x: number; readonly beganX: number }>()
  readonly #listening = new AbortController()
  #isDrag = false

  constructor(box: HTMLElement, canvas: HTMLCanvasElement, gestures: Gestures) {
    this.#gestures = gestures
    this.#canvas = canvas
    const { signal } = this.#listening
    box.addEventListener('wheel', event => this.#wheel(event), { signal, passive: false })
    canvas.addEventListener('pointerdown', event => this.#press(event), { signal })
    canvas.addEventListener('pointermove', event => this.#moved(event), { signal })
    canvas.addEventListener('pointerleave', event => event.pointerType === 'mouse' && gestures.leave(), { signal })
    canvas.addEventListener('pointerup', event => this.#release(event), { signal })
    canvas.addEventListener('pointercancel', event => void this.#down.delete(event.pointerId), { signal })
  }

  stop(): void {
    this.#listening.abort()
  }

  #at(event: MouseEvent): { readonly x: number; readonly y: number } {
    const { left, top } = this.#canvas.getBoundingClientRect()
    return { x: event.clientX - left, y: event.clientY - top }
  }

  #wheel(event: WheelEvent): void {
    event.preventDefault()
    const isAside = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)
    if (isAside) this.#gestures.move(event.shiftKey && event.deltaX === 0 ? event.deltaY : event.deltaX)
    else this.#gestures.zoom(2 ** (event.deltaY / wheelPerZoom), this.#at(event).x)
  }

  #press(event: PointerEvent): void {
    const { x, y } = this.#at(event)
    this.#canvas.setPointerCapture(event.pointerId)
    if (this.#down.size === 0) this.#isDrag = false
    this.#down.set(event.pointerId, { x, beganX: x })
    if (event.pointerType !== 'mouse') this.#gestures.point(x, y)
  }

  #moved(event: PointerEvent): void {
    const { x, y } = this.#at(event)
    const finger = this.#down.get(event.pointerId)
    if (finger === undefined) return this.#gestures.point(x, y)
    if (Math.abs(x - finger.beganX) >= dragPxMin) this.#isDrag = true
    const others = [...this.#down].filter(([id]) => id !== event.pointerId).map(([, other]) => other)
    const [other] = others
    if (other !== undefined) {
      const before = Math.max(10, Math.abs(finger.x - other.x))
      this.#gestures.zoom(before / Math.max(10, Math.abs(x - other.x)), (x + other.x) / 2)
    } else if (this.#isDrag) this.#gestures.move(finger.x - x)
    finger.x = x
  }

  #release(event: PointerEvent): void {
    this.#down.delete(event.pointerId)
    if (this.#isDrag) return
    const { x, y } = this.#at(event)
    this.#gestures.point(x, y)
    this.#gestures.choose(x)
  }
}
