// A terminal with echo and line editing, from which a process reads input line by line. Ctrl-C interrupts, and Ctrl-D
// on an empty line signals the end of input. At a shell prompt, the arrow keys recall earlier lines.

import { StringDecoder } from 'node:string_decoder'
import type { ShellInput } from '../client-stdin.js'
import { type Completions, commonPrefix } from './completion.js'

const historyMax = 500
const typeAheadMax = 64 << 10 // The maximum number of keys that are buffered before a process reads them.
const bell = '\x07'
/** Matches one key press, which is a character or an escape sequence. */
const keyPattern = new RegExp(`${'\x1b'}(?:\\[[\\d;]*[A-Za-z~]|O[A-Z]|[a-z])?|\\r\\n|.`, 'gsu')

interface PendingRead {
  readonly prompt: string | undefined
  readonly isRaw?: true // A raw read returns any single key, without echoing it.
  readonly resolve: (line: string | undefined) => void
}

export class ShellTerminal implements ShellInput {
  readonly isTerminal = true
  columns = 80
  rows = 24
  /** Called for Ctrl-C, unless a shell prompt or a raw read handles it. */
  onInterrupt: () => void = () => undefined
  /** Provides Tab completions for the text before the cursor. */
  complete: (before: string) => Promise<Completions> = async () => ({ word: '', candidates: [] })
  readonly #write: (text: string) => void
  readonly #decoder = new StringDecoder('utf8')
  readonly #history: string[] = []
  #typeAhead: string[] = [] // The keys that have not been read yet.
  #reader: PendingRead | undefined
  #text: string[] = []
  #cursor = 0
  #historyIndex = 0 // The index of the history entry being displayed.
  #isCompleting = false // Keys are buffered while completions are being looked up.
  #ended = false

  constructor(write: (text: string) => void) {
    this.#write = write
  }

  feed(bytes: Uint8Array): undefined {
    const text = this.#decoder.write(Buffer.from(bytes))
    for (const [key] of text.matchAll(keyPattern)) {
      if (key === '\x03' && this.#reader?.isRaw !== true) this.#handleInterrupt()
      else if (this.#typeAhead.length < typeAheadMax) this.#typeAhead.push(key)
    }
    this.#processKeys()
    return undefined
  }

  end(): void {
    this.#ended = true
    this.#finishRead(undefined)
  }

  /** Redraws the prompt and the current line for a newly attached client. */
  refresh(): void {
    const { prompt } = this.#reader ?? {}
    if (prompt !== undefined)
      this.#write(`\r${prompt}${this.#text.join('')}\x1b[K${cursorLeft(this.#text.length - this.#cursor)}`)
  }

  /** Reads the next line, including its newline. Returns undefined at the end of input or if the signal is aborted. */
  readLine(prompt: string | undefined, signal: AbortSignal): Promise<string | undefined> {
    return this.#read({ prompt }, signal)
  }

  /**
   * Reads a single key, for full-screen programs. Returns undefined at the end of input or if the signal is aborted.
   */
  readKey(signal: AbortSignal): Promise<string | undefined> {
    return this.#read({ prompt: undefined, isRaw: true }, signal)
  }

  #read(options: Omit<PendingRead, 'resolve'>, signal: AbortSignal): Promise<string | undefined> {
    if (this.#ended || signal.aborted) return Promise.resolve(undefined)
    this.#finishRead(undefined) // Cancel any pending read, because the terminal supports only one reader.
    return new Promise(resolve => {
      const onAbort = (): void => this.#finishRead(undefined)
      signal.addEventListener('abort', onAbort)
      const finish = (text: string | undefined): void => {
        signal.removeEventListener('abort', onAbort)
        resolve(text)
      }
      this.#reader = { ...options, resolve: finish }
      if (options.isRaw !== true) this.#startLine()
      this.#processKeys()
    })
  }

  #startLine(): void {
    this.#text = []
    this.#cursor = 0
    this.#historyIndex = this.#history.length
    if (this.#reader?.prompt !== undefined) this.#write(this.#reader.prompt)
  }

  #handleInterrupt(): void {
    this.#typeAhead = []
    this.#write('^C\r\n')
    if (this.#reader?.prompt === undefined) {
      this.#finishRead(undefined)
      this.onInterrupt()
    } else this.#startLine()
  }

  #finishRead(line: string | undefined): void {
    const reader = this.#reader
    this.#reader = undefined
    reader?.resolve(line)
  }

  #processKeys(): void {
    while (this.#reader !== undefined && !this.#isCompleting) {
      const key = this.#typeAhead.shift()
      if (key === undefined) return
      if (this.#reader.isRaw) this.#finishRead(key)
      else this.#handleKey(key)
    }
  }

  #handleKey(key: string): void {
    const edit = keyBindings[key]
    if (edit !== undefined) this.#edit(edit)
    else if (key >= ' ') this.#insert(key)
  }

  #edit(edit: EditAction): void {
    const { length } = this.#text
    switch (edit) {
      case 'enter':
        return this.#enter()
      case 'eof':
        if (length > 0) return this.#remove(this.#cursor, this.#cursor + 1)
        this.#write('\r\n')
        return this.#finishRead(undefined)
      case 'erase':
        return this.#remove(this.#cursor - 1, this.#cursor)
      case 'delete':
        return this.#remove(this.#cursor, this.#cursor + 1)
      case 'erase word':
        return this.#remove(
          this.#text
            .slice(0, this.#cursor)
            .join('')
            .replace(/\S*\s*$/, '').length,
          this.#cursor
        )
      case 'erase start':
        return this.#remove(0, this.#cursor)
      case 'erase rest':
        return this.#remove(this.#cursor, length)
      case 'left':
        return this.#move(this.#cursor - 1)
      case 'right':
        return this.#move(this.#cursor + 1)
      case 'home':
        return this.#move(0)
      case 'end':
        return this.#move(length)
      case 'up':
        return this.#recall(this.#historyIndex - 1)
      case 'down':
        return this.#recall(this.#historyIndex + 1)
      case 'complete':
        return void this.#complete()
      case 'clear':
        this.#write(
          `\x1b[H\x1b[2J${this.#reader?.prompt ?? ''}${this.#text.join('')}${cursorLeft(length - this.#cursor)}`
        )
    }
  }

  /** Extends the word by the common prefix of its completions. If that adds nothing, it lists the completions. */
  async #complete(): Promise<void> {
    const reader = this.#reader
    if (reader?.prompt === undefined) return this.#write(bell)
    this.#isCompleting = true
    const before = this.#text.slice(0, this.#cursor).join('')
    const { word, candidates } = await this.complete(before).catch(() => ({ word: '', candidates: [] }))
    this.#isCompleting = false
    if (this.#reader === reader) {
      const suffix = commonPrefix(candidates).slice(word.length)
      for (const key of suffix) this.#insert(key)
      if (suffix === '' && candidates.length > 1) {
        const line = `${reader.prompt}${this.#text.join('')}${cursorLeft(this.#text.length - this.#cursor)}`
        this.#write(`\r\n${candidates.map(name => name.trimEnd()).join('  ')}\r\n${line}`)
      } else if (suffix === '') this.#write(bell)
    }
    this.#processKeys()
  }

  #enter(): void {
    const line = this.#text.join('')
    this.#move(this.#text.length)
    this.#write('\r\n')
    if (this.#reader?.prompt !== undefined && line.trim() !== '' && this.#history.at(-1) !== line) {
      this.#history.push(line)
      if (this.#history.length > historyMax) this.#history.shift()
    }
    this.#finishRead(`${line}\n`)
  }

  #insert(key: string): void {
    const rest = this.#text.slice(this.#cursor)
    this.#text.splice(this.#cursor++, 0, key)
    this.#write(key + rest.join('') + cursorLeft(rest.length))
  }

  #remove(from: number, to: number): void {
    if (from < 0 || from >= to || from >= this.#text.length) return this.#write(bell)
    const steps = this.#cursor - from
    this.#text.splice(from, to - from)
    this.#cursor = from
    const rest = this.#text.slice(from)
    this.#write(`${cursorLeft(steps)}${rest.join('')}\x1b[K${cursorLeft(rest.length)}`)
  }

  #move(to: number): void {
    const at = Math.max(0, Math.min(this.#text.length, to))
    this.#write(at < this.#cursor ? cursorLeft(this.#cursor - at) : this.#text.slice(this.#cursor, at).join(''))
    this.#cursor = at
  }

  #recall(index: number): void {
    if (this.#reader?.prompt === undefined || index < 0 || index > this.#history.length) return this.#write(bell)
    this.#historyIndex = index
    const line = this.#history[index] ?? ''
    this.#write(`${cursorLeft(this.#cursor)}\x1b[K${line}`)
    this.#text = [...line]
    this.#cursor = this.#text.length
  }
}

const cursorLeft = (steps: number): string => (steps > 0 ? `\x1b[${steps}D` : '')

type EditAction =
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

const keyBindings: Readonly<Record<string, EditAction>> = {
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
