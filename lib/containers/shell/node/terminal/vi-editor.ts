// A text editor that supports the most common vi commands. It does no I/O. It renders itself as lines, and asks its
// caller to write files.

type Mode = 'normal' | 'insert' | 'command' | 'search'

/** The actions that the caller must take after a key press. */
export interface EditorRequest {
  /** An undefined path means the file that was opened. */
  readonly write?: { readonly path: string | undefined; readonly text: string }
  readonly shouldQuit?: boolean
}

const undoMax = 100
const escapeKey = '\x1b'
const arrows: Readonly<Record<string, string>> = {
  '\x1b[A': 'k',
  '\x1b[B': 'j',
  '\x1b[C': 'l',
  '\x1b[D': 'h',
  '\x1bOA': 'k',
  '\x1bOB': 'j',
  '\x1bOC': 'l',
  '\x1bOD': 'h',
  '\x1b[H': '0',
  '\x1b[F': '$'
}

export class ViEditor {
  message: string
  readonly #name: string
  #lines: string[]
  #row = 0
  #column = 0
  #top = 0
  #mode: Mode = 'normal'
  #pendingInput = '' // A partly typed command, search or operator.
  #lastSearch = ''
  #yankedLines: readonly string[] = [] // Lines that were cut or copied.
  #isChanged = false
  readonly #undoStack: { readonly lines: string[]; readonly row: number }[] = []

  constructor(name: string, text: string, isNew: boolean) {
    this.#name = name
    this.#lines = text.replace(/\n$/, '').split('\n')
    this.message = name === '' ? '' : `"${name}"${isNew ? ' [New file]' : ` ${this.#lines.length}L, ${text.length}C`}`
  }

  get text(): string {
    return `${this.#lines.join('\n')}\n`
  }

  press(key: string): EditorRequest {
    if (this.#mode === 'insert') this.#handleInsertKey(key)
    else if (this.#mode === 'normal') return this.#handleNormalKey(arrows[key] ?? key)
    else if (key === '\r' || key === '\n') return this.#submitCommandLine()
    else if (key === escapeKey || key === '\x03') this.#setMode('normal')
    else if (key !== '\x7f' && key !== '\b') this.#pendingInput += key
    else if (this.#pendingInput === '') this.#setMode('normal')
    else this.#pendingInput = this.#pendingInput.slice(0, -1)
    return {}
  }

  /**
   * Renders the editor for a terminal of the given size. Returns the visible lines, including the status line, and the
   * cursor position.
   */
  view(
    rows: number,
    columns: number
  ): { readonly lines: readonly string[]; readonly row: number; readonly column: number } {
    const textRows = Math.max(1, rows - 1)
    this.#top = Math.min(this.#row, Math.max(this.#top, this.#row - textRows + 1))
    const visible = this.#lines
      .slice(this.#top, this.#top + textRows)
      .map(line => line.replaceAll('\t', ' ').slice(0, columns))
    while (visible.length < textRows) visible.push('~')
    const commandLine =
      this.#mode === 'command'
        ? `:${this.#pendingInput}`
        : this.#mode === 'search'
          ? `/${this.#pendingInput}`
          : undefined
    const statusLine = commandLine ?? (this.#mode === 'insert' ? '-- INSERT --' : this.message)
    const cursor =
      commandLine === undefined
        ? { row: this.#row - this.#top, column: Math.min(this.#column, columns - 1) }
        : { row: textRows, column: commandLine.length }
    return { lines: [...visible, statusLine.slice(0, columns)], ...cursor }
  }

  get #line(): string {
    return this.#lines[this.#row] ?? ''
  }

  set #line(text: string) {
    this.#lines[this.#row] = text
    this.#isChanged = true
  }

  #setMode(mode: Mode): void {
    this.#mode = mode
    this.#pendingInput = ''
    if (mode === 'normal') this.#move(this.#row, this.#column)
  }

  #move(row: number, column: number): void {
    this.#row = Math.max(0, Math.min(row, this.#lines.length - 1))
    const end = this.#line.length - (this.#mode === 'insert' ? 0 : 1)
    this.#column = Math.max(0, Math.min(column, end))
  }

  #saveUndoState(): void {
    this.#undoStack.push({ lines: [...this.#lines], row: this.#row })
    if (this.#undoStack.length > undoMax) this.#undoStack.shift()
  }

  #undo(): void {
    const last = this.#undoStack.pop()
    if (last === undefined) this.message = 'Already at oldest change'
    else {
      this.#lines = last.lines
      this.#move(last.row, this.#column)
    }
  }

  // Insert mode

  #handleInsertKey(key: string): void {
    const [before, after] = [this.#line.slice(0, this.#column), this.#line.slice(this.#column)]
    if (key === escapeKey || key === '\x03') {
      this.#column = Math.max(0, this.#column - 1)
      this.#setMode('normal')
    } else if (key === '\r' || key === '\n' || key === '\r\n') {
      this.#line = before
      this.#lines.splice(++this.#row, 0, after)
      this.#column = 0
    } else if (key === '\x7f' || key === '\b') this.#backspace(before, after)
    else if (arrows[key] !== undefined) this.#applyMotion(arrows[key])
    else if (key >= ' ' || key === '\t') {
      this.#line = before + key + after
      this.#column += key.length
    }
  }

  #backspace(before: string, after: string): void {
    if (before !== '') {
      this.#line = before.slice(0, -1) + after
      this.#column--
    } else if (this.#row > 0) {
      this.#lines.splice(this.#row--, 1)
      this.#column = this.#line.length
      this.#line += after
    }
  }

  // Commands -----------------------------------------------------------------------------------------------

  /** Moves the cursor. Returns false if the key is not a motion. */
  #applyMotion(key: string): boolean {
    const motions: Readonly<Record<string, readonly [row: number, column: number]>> = {
      h: [this.#row, this.#column - 1],
      l: [this.#row, this.#column + 1],
      ' ': [this.#row, this.#column + 1],
      j: [this.#row + 1, this.#column],
      '\r': [this.#row + 1, 0],
      k: [this.#row - 1, this.#column],
      '0': [this.#row, 0],
      '^': [this.#row, this.#line.search(/\S|$/)],
      $: [this.#row, this.#line.length],
      G: [this.#lines.length - 1, 0],
      w: this.#wordMotion(1),
      b: this.#wordMotion(-1)
    }
    const to = motions[key]
    if (to !== undefined) this.#move(...to)
    return to !== undefined
  }

  #wordMotion(direction: 1 | -1): readonly [row: number, column: number] {
    const starts = [...this.#line.matchAll(/\w+|[^\w\s]+/g)].map(({ index }) => index)
    if (direction === 1) {
      const next = starts.find(at => at > this.#column)
      return next !== undefined
        ? [this.#row, next]
        : this.#row < this.#lines.length - 1
          ? [this.#row + 1, 0]
          : [this.#row, this.#line.length]
    }
    const back = starts.findLast(at => at < this.#column)
    return back !== undefined ? [this.#row, back] : [this.#row - 1, this.#lines[this.#row - 1]?.length ?? 0]
  }

  #insertAt(row: number, column: number): void {
    this.#mode = 'insert'
    this.#move(row, column)
  }

  #handleNormalKey(key: string): EditorRequest {
    this.message = ''
    const sequence = this.#pendingInput + key
    this.#pendingInput = ''
    if (['d', 'y', 'g', 'Z', 'r', 'c'].includes(sequence)) this.#pendingInput = sequence
    else if (sequence.startsWith('r') && sequence.length > 1)
      this.#change(() => (this.#line = this.#line.slice(0, this.#column) + key + this.#line.slice(this.#column + 1)))
    else if (sequence === 'ZZ') return { write: { path: undefined, text: this.text }, shouldQuit: true }
    else if (sequence === ':') this.#setMode('command')
    else if (sequence === '/') this.#setMode('search')
    else if (sequence === 'n') this.#find()
    else if (sequence === 'u') this.#undo()
    else if (sequence === 'gg') this.#move(0, 0)
    else if (sequence === 'yy') this.#yankedLines = [this.#line]
    else if (!this.#applyMotion(sequence)) this.#edit(sequence)
    return {}
  }

  #change(change: () => void): void {
    this.#saveUndoState()
    change()
    this.#isChanged = true
    this.#move(this.#row, this.#column)
  }

  #edit(key: string): void {
    const { length } = this.#line
    const [row, column] = [this.#row, this.#column]
    const inserts: Readonly<Record<string, () => void>> = {
      i: () => this.#insertAt(row, column),
      a: () => this.#insertAt(row, column + 1),
      I: () => this.#insertAt(row, this.#line.search(/\S|$/)),
      A: () => this.#insertAt(row, length),
      o: () => this.#openLine(row + 1),
      O: () => this.#openLine(row),
      cc: () => {
        this.#line = ''
        this.#insertAt(row, 0)
      }
    }
    const changes: Readonly<Record<string, () => void>> = {
      x: () => (this.#line = this.#line.slice(0, column) + this.#line.slice(column + 1)),
      D: () => (this.#line = this.#line.slice(0, column)),
      d$: () => (this.#line = this.#line.slice(0, column)),
      dd: () => this.#cut(),
      dG: () => this.#cut(this.#lines.length),
      p: () => this.#lines.splice(row + 1, 0, ...this.#yankedLines),
      P: () => this.#lines.splice(row, 0, ...this.#yankedLines),
      J: () => this.#lines.splice(row, 2, [this.#line, this.#lines[row + 1]?.trimStart() ?? ''].join(' ').trimEnd())
    }
    const insert = inserts[key]
    if (insert !== undefined) {
      this.#saveUndoState()
      insert()
    } else if (changes[key] !== undefined) this.#change(changes[key])
  }

  #openLine(row: number): void {
    this.#lines.splice(row, 0, '')
    this.#isChanged = true
    this.#insertAt(row, 0)
  }

  #cut(count = 1): void {
    this.#yankedLines = this.#lines.splice(this.#row, count)
    if (this.#lines.length === 0) this.#lines.push('')
  }

  #find(): void {
    const { length } = this.#lines
    for (let i = 0; i <= length; i++) {
      const row = (this.#row + i) % length
      const at = (this.#lines[row] ?? '').indexOf(this.#lastSearch, i === 0 ? this.#column + 1 : 0)
      if (at >= 0) return this.#move(row, at)
    }
    this.message = `Pattern not found: ${this.#lastSearch}`
  }

  #submitCommandLine(): EditorRequest {
    const [mode, typed] = [this.#mode, this.#pendingInput]
    this.#setMode('normal')
    if (mode === 'command') return this.#runExCommand(typed.trim())
    this.#lastSearch = typed || this.#lastSearch
    this.#find()
    return {}
  }

  /**
   * Runs an ex command. It supports `:w [FILE]`, `:q`, `:wq` and `:x` (each optionally with `!`), a line number, and
   * `:[%]s/A/B/[g]`.
   */
  #runExCommand(command: string): EditorRequest {
    const [, name = '', force, path] = /^(wq|w|q|x)(!?)(?:\s+(\S+))?$/.exec(command) ?? []
    const [, all, from = '', to = '', flags = ''] =
      /^(%?)s\/((?:\\.|[^/])*)\/((?:\\.|[^/])*)\/?(g?)$/.exec(command) ?? []
    if (/^\d+$/.test(command)) this.#move(Number(command) - 1, 0)
    else if (all !== undefined) this.#replace(all === '%', from, to, flags)
    else if (name === 'q') {
      if (!this.#isChanged || force === '!') return { shouldQuit: true }
      this.message = 'No write since last change (:q! overrides)'
    } else if (name !== '') {
      if (this.#name !== '' || path !== undefined)
        return { write: { path, text: this.text }, ...(name !== 'w' && { shouldQuit: true }) }
      this.message = 'No current filename'
    } else this.message = `:${command} is not supported by this editor`
    return {}
  }

  #replace(isAllLines: boolean, from: string, to: string, flags: string): void {
    try {
      const pattern = new RegExp(from, flags)
      const text = to.replaceAll('\\/', '/')
      this.#change(() => {
        this.#lines = this.#lines.map((line, row) =>
          isAllLines || row === this.#row ? line.replace(pattern, text) : line
        )
      })
    } catch {
      this.message = `:s bad search pattern ${from}`
    }
  }

  markSaved(path: string): void {
    this.#isChanged = false
    this.message = `"${path}" ${this.#lines.length}L, ${this.text.length}C`
  }
}
