// The state of a running awk program: its variables and arrays, the current record and its fields, and its open files
// and commands.

import { copyString } from '../../system/byte-strings.js'
import { spawn } from '../../system/command-lookup.js'
import { ProgramError, unsupported } from '../../system/errors.js'
import { readLine } from '../../system/input-readers.js'
import {
  conversionPattern,
  formatFloat,
  formatInteger,
  formatText,
  parseConversion
} from '../../system/printf-conversions.js'
import { type Process, stringOverheadBytes } from '../../system/process.js'
import { Regex, withControlEscapes } from '../../system/regex.js'
import { Pipe, type Stream } from '../../system/streams.js'

/** A string from the input is treated as a number if it looks like one. An unset variable is also numeric. */
export type AwkValue = string | number | { readonly input: string }

/** A variable is used either as a scalar or as an array. */
export interface AwkVariable {
  value: AwkValue
  readonly elements: Map<string, AwkVariable>
}

export const unsetValue: AwkValue = { input: '' }
const regexesMax = 256
const fieldsMax = 32_767
const cellBytes = 8 * stringOverheadBytes

export const numberOf = (value: AwkValue): number =>
  typeof value === 'number'
    ? value
    : Number(
        /^\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?/.exec(typeof value === 'string' ? value : value.input)?.[0] ?? 0
      )
export const isNumeric = (value: AwkValue): boolean =>
  typeof value === 'number' ||
  value === unsetValue ||
  (typeof value === 'object' && /^\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*$/.test(value.input))
export const isTrue = (value: AwkValue): boolean =>
  isNumeric(value) ? numberOf(value) !== 0 : (typeof value === 'object' ? value.input : value) !== ''
const bytesOf = (value: AwkValue): number =>
  typeof value === 'number' ? 0 : typeof value === 'string' ? value.length : value.input.length

export class AwkState {
  readonly process: Process
  /** The parameters of the current function. */
  locals: ReadonlyMap<string, AwkVariable> = new Map()
  readonly #globals = new Map<string, AwkVariable>()
  readonly #regexes = new Map<string, Regex>()
  readonly #openStreams = new Map<string, { readonly stream: Stream; readonly child?: Process }>()
  #record = ''
  #fields: string[] = []

  constructor(process: Process) {
    this.process = process
    const defaults = {
      FS: ' ',
      OFS: ' ',
      ORS: '\n',
      RS: '\n',
      SUBSEP: '\x1c',
      CONVFMT: '%.6g',
      OFMT: '%.6g',
      NR: 0,
      FNR: 0,
      RSTART: 0,
      RLENGTH: -1
    }
    for (const [name, value] of Object.entries(defaults)) this.set(name, value)
    for (const [name, input] of process.env) this.store(this.element(this.cell('ENVIRON'), name), { input })
  }

  cell(name: string): AwkVariable {
    return (
      this.locals.get(name) ??
      this.#globals.getOrInsertComputed(name, () => ({ value: unsetValue, elements: new Map() }))
    )
  }

  element({ elements }: AwkVariable, key: string): AwkVariable {
    const existing = elements.get(key)
    if (existing !== undefined) return existing
    this.process.chargeMemory(key.length + cellBytes)
    const created = { value: unsetValue, elements: new Map() }
    elements.set(copyString(key), created)
    return created
  }

  /** Removes one element, or all elements if there is no key. */
  remove({ elements }: AwkVariable, key?: string): void {
    for (const elementKey of key === undefined ? [...elements.keys()] : [key]) {
      const old = elements.get(elementKey)
      if (old !== undefined) this.process.chargeMemory(-elementKey.length - cellBytes - bytesOf(old.value))
      elements.delete(elementKey)
    }
  }

  store(cell: AwkVariable, value: AwkValue): void {
    this.process.chargeMemory(bytesOf(value) - bytesOf(cell.value))
    cell.value = typeof value === 'string' ? copyString(value) : value
  }

  get(name: string): AwkValue {
    return name === 'NF' ? this.#fields.length : this.cell(name).value
  }

  set(name: string, value: AwkValue): void {
    if (name === 'NF') this.#rebuildRecord(numberOf(value))
    else this.store(this.cell(name), value)
  }

  text(value: AwkValue, format = 'CONVFMT'): string {
    if (typeof value !== 'number') return typeof value === 'string' ? value : value.input
    return Number.isInteger(value) && Math.abs(value) < 1e18
      ? String(value)
      : this.format(String(this.get(format)), [value])
  }

  format(format: string, args: readonly AwkValue[]): string {
    let [text, at] = ['', 0]
    for (let rest = format; ;) {
      const found = conversionPattern.exec(rest)
      if (found === null) return text + rest
      const conversion = parseConversion(found, () => numberOf(args[at++] ?? 0))
      const { letter } = conversion
      const value = letter === '%' ? '' : (args[at++] ?? '')
      const number = numberOf(value)
      this.process.checkMemory(text.length + conversion.width + (conversion.precision ?? 0))
      text += rest.slice(0, found.index)
      rest = rest.slice(found.index + found[0].length)
      if (letter === '%') text += '%'
      else if (letter === 's') text += formatText(conversion, this.text(value))
      else if (letter === 'c')
        text += formatText(
          conversion,
          isNumeric(value) ? String.fromCharCode(number & 255) : this.text(value).charAt(0)
        )
      else if (/^[diuoxX]$/.test(letter) && Number.isFinite(number))
        text += formatInteger(conversion, BigInt(Math.trunc(number)))
      else if (/^[fFeEgGdi]$/.test(letter)) text += formatFloat(conversion, number)
      else throw unsupported(`the conversion %${letter}`)
    }
  }

  regex(source: string): Regex {
    if (this.#regexes.size >= regexesMax) this.#regexes.clear()
    // Unlike POSIX's other programs, awk reads a backslash in brackets as an escape.
    const toPosix = (): string =>
      withControlEscapes(source).replace(/\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]/gs, part =>
        part.startsWith('[') ? unescapeBracket(part) : part
      )
    return this.#regexes.getOrInsertComputed(source, () => new Regex(toPosix(), 'extended'))
  }

  split(text: string, separator: string, isRegex = false): string[] {
    if (text === '') return []
    this.process.checkMemory(text.length * 16)
    if (separator === ' ' && !isRegex) return text.match(/[^ \t\n]+/g) ?? []
    if (separator.length <= 1 && !isRegex) return text.split(separator)
    const fields: string[] = []
    let from = 0
    for (const { start, end } of this.regex(separator).findAll(text)) {
      if (end === start) continue
      fields.push(text.slice(from, start))
      from = end
    }
    return [...fields, text.slice(from)]
  }

  field(index: number): AwkValue {
    if (index < 0) throw new ProgramError('access to a negative field', 2)
    return { input: index === 0 ? this.#record : (this.#fields[index - 1] ?? '') }
  }

  setField(index: number, text: string): void {
    if (index === 0) {
      this.#record = text
      this.#fields = this.split(text, this.text(this.get('FS')))
      return
    }
    this.#rebuildRecord(Math.max(index, this.#fields.length))
    this.#fields[index - 1] = text
    this.#rebuildRecord(this.#fields.length)
  }

  #rebuildRecord(length: number): void {
    if (!(length >= 0 && length <= fieldsMax)) throw new ProgramError(`a record may have ${fieldsMax} fields`, 2)
    this.#fields = Array.from({ length }, (_, at) => this.#fields[at] ?? '')
    this.#record = this.#fields.join(this.text(this.get('OFS')))
    this.process.checkMemory(this.#record.length)
  }

  async readRecord(stream: Stream): Promise<string | undefined> {
    const end = this.text(this.get('RS'))
    if (end.length !== 1) throw unsupported('an RS that is not one character')
    const line = await readLine(this.process, stream, end)
    return line?.endsWith(end) ? line.slice(0, -1) : line
  }

  /** Returns the stream for the file or command of a redirection, and opens it on first use. */
  async stream(name: string, mode: 'read' | 'write' | 'append' | 'from' | 'to'): Promise<Stream> {
    const { process } = this
    let open = this.#openStreams.get(name)
    if (open === undefined && (mode === 'from' || mode === 'to')) {
      const pipe = new Pipe()
      const stream = (mode === 'from' ? pipe.reader() : pipe.writer()).retain()
      open = {
        stream,
        child: spawn(process, ['/bin/sh', '-c', name], child =>
          child.setFile(mode === 'from' ? 1 : 0, mode === 'from' ? pipe.writer() : pipe.reader())
        )
      }
    }
    open ??= {
      stream: name === '-' ? process.file(mode === 'read' ? 0 : 1).retain() : await process.open(name, mode as 'read')
    }
    this.#openStreams.set(name, open)
    return open.stream
  }

  async close(name: string): Promise<number> {
    const open = this.#openStreams.get(name)
    this.#openStreams.delete(name)
    open?.stream.release()
    return open === undefined ? -1 : ((await open.child?.exited) ?? 0)
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#openStreams.keys()].map(name => this.close(name)))
  }
}

/**
 * Removes the backslashes from a bracket expression. To stay literal, an escaped `]` moves to the front and an escaped
 * `-` to the end.
 */
function unescapeBracket(source: string): string {
  const head = source.startsWith('[^') ? '[^' : '['
  const inside = source
    .slice(head.length, -1)
    .replace(/\\(.)/gs, (_, char: string) => (char === ']' || char === '-' ? '' : char))
  return `${head}${source.includes('\\]') ? ']' : ''}${inside}${source.includes('\\-') ? '-' : ''}]`
}
