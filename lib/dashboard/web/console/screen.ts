// Wraps xterm.js so that it fills its box and uses the dashboard's colours.
//
// Output can only draw characters: it cannot create links, or change the clipboard or the title. The buffer of undrawn output is bounded.

import { effect } from '@preact/signals'
import { FitAddon } from '@xterm/addon-fit'
import { Terminal } from '@xterm/xterm'
import { colouring } from '../theme.js'
import { allowXtermStyles } from './xterm-styles.js'

export interface ScreenListener {
  typed(bytes: Uint8Array): void
  resized(columns: number, rows: number): void
}

const scrollbackLinesMax = 5_000
/** A WebSocket has no backpressure. Beyond this limit the oldest output is dropped, so that Ctrl-C visibly takes effect soon. */
const waitingBytesMax = 1 << 20
/** Operating System Commands for titles, links and the clipboard. */
const ignoredCommands = [0, 1, 2, 8, 52]
const contrastMin = 4.5 // Enforce the WCAG AA contrast ratio, because programs choose their colours for a black background.
const encoder = new TextEncoder()

export class Screen {
  readonly tell: (text: string) => void
  readonly #terminal: Terminal
  readonly #cleanUps: (() => void)[] = [allowXtermStyles()]
  #listener: ScreenListener | undefined
  #waiting: Uint8Array[] = []
  #waitingBytes = 0
  #isWriting = false

  constructor(box: HTMLElement, tell: (text: string) => void) {
    this.tell = tell
    const { fontFamily } = getComputedStyle(box)
    const terminal = new Terminal({ fontFamily, fontSize: 13, scrollback: scrollbackLinesMax, minimumContrastRatio: contrastMin })
    this.#terminal = terminal
    for (const command of ignoredCommands) terminal.parser.registerOscHandler(command, () => true)
    terminal.attachCustomKeyEventHandler(event => this.#takes(event))
    terminal.onData(text => this.#listener?.typed(encoder.encode(text)))
    terminal.onBinary(text => this.#listener?.typed(Uint8Array.from(text, sign => sign.charCodeAt(0))))
    terminal.onResize(({ cols, rows }) => this.#listener?.resized(cols, rows))
    const fit = new FitAddon()
    terminal.loadAddon(fit)
    terminal.open(box)
    fit.fit()
    const observer = new ResizeObserver(() => fit.fit())
    observer.observe(box)
    const stopColouring = effect(() => this.#colour(box, colouring.value))
    this.#cleanUps.push(() => observer.disconnect(), stopColouring)
    terminal.focus()
  }

  /** Sets the listener for input and resizing. Passing undefined disconnects it and gives the Tab key back to the browser. */
  connect(listener: ScreenListener | undefined): void {
    this.#listener = listener
    listener?.resized(this.#terminal.cols, this.#terminal.rows)
  }

  write(bytes: Uint8Array): void {
    this.#waiting.push(bytes)
    this.#waitingBytes += bytes.length
    if (this.#waitingBytes > waitingBytesMax) {
      let gone = 0
      while (this.#waitingBytes > waitingBytesMax / 2 && gone < this.#waiting.length - 1)
        this.#waitingBytes -= this.#waiting[gone++]?.length ?? 0
      if (this.#waiting.splice(0, gone).length > 0) this.tell('Output arrived too fast to display, so some was dropped.')
    }
    if (!this.#isWriting) this.#drain()
  }

  reset(): void {
    this.#terminal.reset()
    this.#terminal.focus()
  }

  /** Screen reader mode is off by default, because on-screen keyboards do not work with it. */
  setHeard(isHeard: boolean): void {
    this.#terminal.options.screenReaderMode = isHeard
  }

  dispose(): void {
    this.#waiting = []
    this.#terminal.dispose()
    for (const cleanUp of this.#cleanUps) cleanUp()
  }

  #drain(): void {
    const pieces = this.#waiting.splice(0)
    this.#waitingBytes = 0
    this.#isWriting = pieces.length > 0
    for (const [at, piece] of pieces.entries()) this.#terminal.write(piece, at === pieces.length - 1 ? () => this.#drain() : undefined)
  }

  /** Returns whether the terminal handles the key. Otherwise the browser's default action applies. */
  #takes({ type, key, shiftKey, ctrlKey }: KeyboardEvent): boolean {
    if (key === 'Tab') return !shiftKey && this.#listener !== undefined
    if (!(ctrlKey && key === 'c' && this.#terminal.hasSelection())) return true
    // Clear the selection once it is copied, so that the next Ctrl-C interrupts the program.
    if (type === 'keydown') setTimeout(() => this.#terminal.clearSelection())
    return false
  }

  #colour(box: HTMLElement, _colouring: string): void {
    // Wait a frame, because the theme is applied to the document only after its signal changes.
    requestAnimationFrame(() => {
      if (!box.isConnected) return
      const { color: foreground, backgroundColor: background } = getComputedStyle(box)
      this.#terminal.options.theme = {
        foreground,
        background,
        cursor: foreground,
        cursorAccent: background,
        selectionBackground: '#5b8fe066'
      }
    })
  }
}
