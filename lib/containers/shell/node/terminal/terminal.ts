// A terminal with echo and line editing, from which a process reads input line by line. Ctrl-C interrupts, and Ctrl-D
// on an empty line signals the end of input. At a shell prompt, the arrow keys recall earlier lines.

import { StringDecoder } from 'node:string_decoder'
import type { ShellInput } from '../input.js'
import { type Completions, commonStart } from './completion.js'

const historyMax = 500
const typedMax = 64 << 10 // The maximum number of keys that are buffered before a process reads them.
const bell = '\x07'
/** Matches one key press, which is a character or an escape sequence. */
const aKey = new RegExp(`${'\x1b'}(?:\\[[\\d;]*[A-Za-z~]|O[A-Z]|[a-z])?|\\r\\n|.`, 'gsu')

interface Reader {
  readonly prompt: string | undefined
  readonly isRaw?: true // A raw read returns any single key, without echoing it.
  readonly resolve: (line: string | undefined) => void
}

export class ShellTerminal implements ShellInput {
  readonly isTerminal = true
  columns = 80
  rows = 24
  /** Called for Ctrl-C, unless a shell prompt or a raw read handles it. */
  interrupt: () => void = () => undefined
  /** Provides Tab completions for the text before the cursor. */
  complete: (before: string) => Promise<Completions> = async () => ({ word: '', found: [] })
  readonly #show: (text: string) => void
  readonly #decoder = new StringDecoder('utf8')
  readonly #history: string[] = []
  #typed: string[] = [] // The keys that have not been read yet.
  #reader: Reader | undefined
  #text: string[] = []
  #at = 0
  #recalled = 0 // The index of the history entry being displayed.
  #isLooking = false // Keys are buffered while completions are being looked up.
  #ended = false

  constructor(show: (text: string) => void) {
    this.#show = show
  }

  feed(bytes: Uint8Array): undefined {
    const text = this.#decoder.write(Buffer.from(bytes))
    for (const [key] of text.matchAll(aKey)) {
      if (key === '\x03' && this.#reader?.isRaw !== true) this.#interrupted()
      else if (this.#typed.length < typedMax) this.#typed.push(key)
    }
    this.#press()
    return undefined
  }

  end(): void {
    this.#ended = true
    this.#give(undefined)
  }

  /** Redraws the prompt and the current line for a newly attached client. */
  refresh(): void {
    const { prompt } = this.#reader ?? {}
    if (prompt !== undefined) this.#show(`\r${prompt}${this.#text.join('')}\x1b[K${back(this.#text.length - this.#at)}`)
  }

  /** Reads the next line, including its newline. Returns undefined at the end of input or if the signal is aborted. */
  line(prompt: string | undefined, signal: AbortSignal): Promise<string | undefined> {
    return this.#read({ prompt }, signal)
  }

  /** Reads a single key, for full-screen programs. Returns undefined at the end of input or if the signal is aborted. */
  key(signal: AbortSignal): Promise<string | undefined> {
    return this.#read({ prompt: undefined, isRaw: true }, signal)
  }

  #read(how: Omit<Reader, 'resolve'>, signal: AbortSignal): Promise<string | undefined> {
    if (this.#ended || signal.aborted) return Promise.resolve(undefined)
    this.#give(undefined) // Cancel any pending read, because the terminal supports only one reader.
    return new Promise(resolve => {
      const giveUp = (): void => this.#give(undefined)
      signal.addEventListener('abort', giveUp)
      const answer = (text: string | undefined): void => {
        signal.removeEventListener('abort', giveUp)
        resolve(text)
      }
      this.#reader = { ...how, resolve: answer }
      if (how.isRaw !== true) this.#begin()
      this.#press()
    })
  }

  #begin(): void {
    this.#text = []
    this.#at = 0
    this.#recalled = this.#history.length
    if (this.#reader?.prompt !== undefined) this.#show(this.#reader.prompt)
  }

  #interrupted(): void {
    this.#typed = []
    this.#show('^C\r\n')
    if (this.#reader?.prompt === undefined) {
      this.#give(undefined)
      this.interrupt()
    } else this.#begin()
  }

  #give(line: string | undefined): void {
    const reader = this.#reader
    this.#reader = undefined
    reader?.resolve(line)
  }

  #press(): void {
    while (this.#reader !== undefined && !this.#isLooking) {
      const key = this.#typed.shift()
      if (key === undefined) return
      if (this.#reader.isRaw) this.#give(key)
      else this.#key(key)
    }
  }

  #key(key: string): void {
    const edit = keys[key]
    if (edit !== undefined) this.#edit(edit)
    else if (key >= ' ') this.#insert(key)
  }

  #edit(edit: Edit): void {
    const { length } = this.#text
    switch (edit) {
      case 'enter':
        return this.#enter()
      case 'eof':
        if (length > 0) return this.#remove(this.#at, this.#at + 1)
        this.#show('\r\n')
        return this.#give(undefined)
      case 'erase':
        return this.#remove(this.#at - 1, this.#at)
      case 'delete':
        return this.#remove(this.#at, this.#at + 1)
      case 'erase word':
        return this.#remove(
          this.#text
            .slice(0, this.#at)
            .join('')
            .replace(/\S*\s*$/, '').length,
          this.#at
        )
      case 'erase start':
        return this.#remove(0, this.#at)
      case 'erase rest':
        return this.#remove(this.#at, length)
      case 'left':
        return this.#move(this.#at - 1)
      case 'right':
        return this.#move(this.#at + 1)
      case 'home':
        return this.#move(0)
      case 'end':
        return this.#move(length)
      case 'up':
        return this.#recall(this.#recalled - 1)
      case 'down':
        return this.#recall(this.#recalled + 1)
      case 'complete':
        return void this.#complete()
      case 'clear':
        this.#show(`\x1b[H\x1b[2J${this.#reader?.prompt ?? ''}${this.#text.join('')}${back(length - this.#at)}`)
    }
  }

  /** Extends the word by the common prefix of its completions. If that adds nothing, it lists the completions. */
  async #complete(): Promise<void> {
    const reader = this.#reader
    if (reader?.prompt === undefined) return this.#show(bell)
    this.#isLooking = true
    const before = this.#text.slice(0, this.#at).join('')
    const { word, found } = await this.complete(before).catch(() => ({ word: '', found: [] }))
    this.#isLooking = false
    if (this.#reader === reader) {
      const more = commonStart(found).slice(word.length)
      for (const key of more) this.#insert(key)
      if (more === '' && found.length > 1) {
        const line = `${reader.prompt}${this.#text.join('')}${back(this.#text.length - this.#at)}`
        this.#show(`\r\n${found.map(name => name.trimEnd()).join('  ')}\r\n${line}`)
      } else if (more === '') this.#show(bell)
    }
    this.#press()
  }

  #enter(): void {
    const line = this.#text.join('')
    this.#move(this.#text.length)
    this.#show('\r\n')
    if (this.#reader?.prompt !== undefined && line.trim() !== '' && this.#history.at(-1) !== line) {
      this.#history.push(line)
      if (this.#history.length > historyMax) this.#history.shift()
    }
    this.#give(`${line}\n`)
  }

  #insert(key: string): void {
    const rest = this.#text.slice(this.#at)
    this.#text.splice(this.#at++, 0, key)
    this.#show(key + rest.join('') + back(rest.length))
  }

  #remove(from: number, to: number): void {
    if (from < 0 || from >= to || from >= this.#text.length) return this.#show(bell)
    const steps = this.#at - from
    this.#text.splice(from, to - from)
    this.#at = from
    const rest = this.#text.slice(from)
    this.#show(`${back(steps)}${rest.join('')}\x1b[K${back(rest.length)}`)
  }

  #move(to: number): void {
    const at = Math.max(0, Math.min(this.#text.length, to))
    this.#show(at < this.#at ? back(this.#at - at) : this.#text.slice(this.#at, at).join(''))
    this.#at = at
  }

  #recall(place: number): void {
    if (this.#reader?.prompt === undefined || place < 0 || place > this.#history.length) return this.#show(bell)
    this.#recalled = place
    const line = this.#history[place] ?? ''
    this.#show(`${back(this.#at)}\x1b[K${line}`)
    this.#text = [...line]
    this.#at = this.#text.length
  }
}

const back = (steps: number): string => (steps > 0 ? `\x1b[${steps}D` : '')

type Edit =
  | 'enter'
  | 'eof'
  | 'erase'
  | 'delete'
  | 'erase word'
  | 'erase start'
  | 'erase rest'
  | 'left'
  | 'right'
  | 'home'
  | 'end'
  | 'up'
  | 'down'
  | 'clear'
  | 'complete'

const keys: Readonly<Record<string, Edit>> = {
  '\r': 'enter',
  '\n': 'enter',
  '\r\n': 'enter',
  '\x04': 'eof',
  '\x7f': 'erase',
  '\b': 'erase',
  '\x1b[3~': 'delete',
  '\x17': 'erase word',
  '\x15': 'erase start',
  '\x0b': 'erase rest',
  '\x02': 'left',
  '\x1b[D': 'left',
  '\x06': 'right',
  '\x1b[C': 'right',
  '\x01': 'home',
  '\x1b[H': 'home',
  '\x1bOH': 'home',
  '\x05': 'end',
  '\x1b[F': 'end',
  '\x1bOF': 'end',
  '\x10': 'up',
  '\x1b[A': 'up',
  '\x1bOA': 'up',
  '\x0e': 'down',
  '\x1b[B': 'down',
  '\x1bOB': 'down',
  '\x0c': 'clear',
  '\t': 'complete'
}
