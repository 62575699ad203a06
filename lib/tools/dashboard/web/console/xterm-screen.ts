// Wraps xterm.js so that it fills its box and uses the dashboard's colours.
//
// Output can only draw characters: it cannot create links, or change the clipboard or the title. The buffer of undrawn
// output is bounded.

import { effect } from '@preact/signals'
import { FitAddon } from '@xterm/addon-fit'
import { Terminal } from '@xterm/xterm'
import { colourScheme } from '../theme.js'
import { allowXtermStyles } from './xterm-styles.js'

export interface ScreenListener {
  typed(bytes: Uint8Array): void
  resized(columns: number, rows: number): void
}

const scrollbackLinesMax = 5_000
/**
 * A WebSocket has no backpressure. Beyond this limit the oldest output is dropped, so that Ctrl-C visibly takes effect
 * soon.
 */
const pendingBytesMax = 1 << 20
/** Operating System Commands for titles, links and the clipboard. */
const ignoredCommands = [0, 1, 2, 8, 52]
// Enforce the WCAG AA contrast ratio, because programs choose their colours for a black background.
const contrastMin = 4.5
const encoder = new TextEncoder()

export class TerminalScreen {
  readonly notify: (text: string) => void
  readonly #terminal: Terminal
  readonly #cleanUps: (() => void)[] = [allowXtermStyles()]
  #listener: ScreenListener | undefined
  #pending: Uint8Array[] = []
  #pendingBytes = 0
  #isWriting = false

  constructor(box: HTMLElement, notify: (text: string) => void) {
    this.notify = notify
    const { fontFamily } = getComputedStyle(box)
    const terminal = new Terminal({
      fontFamily,
      fontSize: 13,
      scrollback: scrollbackLinesMax,
      minimumContrastRatio: contrastMin
    })
    this.#terminal = terminal
    for (const command of ignoredCommands) terminal.parser.registerOscHandler(command, () => true)
    terminal.attachCustomKeyEventHandler(event => this.#handlesKey(event))
    terminal.onData(text => this.#listener?.typed(encoder.encode(text)))
    terminal.onBinary(text => this.#listener?.typed(Uint8Array.from(text, character => character.charCodeAt(0))))
    terminal.onResize(({ cols, rows }) => this.#listener?.resized(cols, rows))
    const fit = new FitAddon()
    terminal.loadAddon(fit)
    terminal.open(box)
    fit.fit()
    const observer = new ResizeObserver(() => fit.fit())
    observer.observe(box)
    const stopThemeUpdates = effect(() => this.#applyTheme(box, colourScheme.value))
    this.#cleanUps.push(() => observer.disconnect(), stopThemeUpdates)
    terminal.focus()
  }

  /**
   * Sets the listener for input and resizing. Passing undefined disconnects it and gives the Tab key back to the
   * browser.
   */
  connect(listener: ScreenListener | undefined): void {
    this.#listener = listener
    listener?.resized(this.#terminal.cols, this.#terminal.rows)
  }

  write(bytes: Uint8Array): void {
    this.#pending.push(bytes)
    this.#pendingBytes += bytes.length
    if (this.#pendingBytes > pendingBytesMax) {
      let dropCount = 0
      while (this.#pendingBytes > pendingBytesMax / 2 && dropCount < this.#pending.length - 1)
        this.#pendingBytes -= this.#pending[dropCount++]?.length ?? 0
      if (this.#pending.splice(0, dropCount).length > 0)
        this.notify('Output arrived too fast to display, so some was dropped.')
    }
    if (!this.#isWriting) this.#drain()
  }

  reset(): void {
    this.#terminal.reset()
    this.#terminal.focus()
  }

  /** Screen reader mode is off by default, because on-screen keyboards do not work with it. */
  setScreenReaderMode(isEnabled: boolean): void {
    this.#terminal.options.screenReaderMode = isEnabled
  }

  dispose(): void {
    this.#pending = []
    this.#terminal.dispose()
    for (const cleanUp of this.#cleanUps) cleanUp()
  }

  #drain(): void {
    const chunks = this.#pending.splice(0)
    this.#pendingBytes = 0
    this.#isWriting = chunks.length > 0
    for (const [at, chunk] of chunks.entries())
      this.#terminal.write(chunk, at === chunks.length - 1 ? () => this.#drain() : undefined)
  }

  /** Returns whether the terminal handles the key. Otherwise the browser's default action applies. */
  #handlesKey({ type, key, shiftKey, ctrlKey }: KeyboardEvent): boolean {
    if (key === 'Tab') return !shiftKey && this.#listener !== undefined
    if (!(ctrlKey && key === 'c' && this.#terminal.hasSelection())) return true
    // Clear the selection once it is copied, so that the next Ctrl-C interrupts the program.
    if (type === 'keydown') setTimeout(() => this.#terminal.clearSelection())
    return false
  }

  #applyTheme(box: HTMLElement, _colourScheme: string): void {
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
