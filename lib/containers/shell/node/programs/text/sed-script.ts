// Parses a sed(1) script with GNU sed's syntax.

import { expandEscapes } from '../../system/byte-strings.js'
import { ProgramError, unsupported } from '../../system/errors.js'
import { findBracketEnd, Regex, type RegexSyntax, withControlEscapes } from '../../system/regex.js'

export type SedAddress =
  | { readonly kind: 'line'; readonly line: number; readonly step: number }
  | { readonly kind: 'last' }
  | { readonly kind: 'more'; readonly lines: number }
  /** An undefined `regex` means the most recently used regular expression. */
  | { readonly kind: 'match'; readonly regex: Regex | undefined }

export interface SedCommand {
  readonly from: SedAddress | undefined
  readonly to: SedAddress | undefined
  readonly isNegated: boolean
  readonly name: string
  /** The command's argument, which is a text, label, file name or replacement. */
  text: string
  regex?: Regex | undefined
  /** The flags of an `s` command, or the target characters of a `y` command. */
  extra: string
  /** The index of the command that a branch jumps to, or that closes a block. */
  target: number
}

export class SedScript {
  readonly commands: SedCommand[] = []
  readonly #text: string
  readonly #syntax: RegexSyntax
  #position = 0

  constructor(text: string, syntax: RegexSyntax) {
    this.#text = text
    this.#syntax = syntax
    const openBlocks: SedCommand[] = []
    for (this.#accept(/[\s;]*/y); this.#position < text.length; this.#accept(/[\s;]*/y)) {
      if (this.#accept(/#[^\n]*/y)) continue
      const command = this.#command()
      if (command.name === '{') openBlocks.push(command)
      if (command.name === '}') (openBlocks.pop() ?? this.#fail("unexpected '}'")).target = this.commands.length
      this.commands.push(command)
    }
    if (openBlocks.length > 0) this.#fail("unmatched '{'")
    for (const command of this.commands.filter(({ name }) => 'btT'.includes(name))) {
      command.target =
        command.text === ''
          ? this.commands.length
          : this.commands.findIndex(({ name, text }) => name === ':' && text === command.text)
      if (command.target < 0) this.#fail(`can't find label '${command.text}'`)
    }
  }

  #fail(message: string): never {
    throw new ProgramError(`char ${this.#position}: ${message}`)
  }

  #accept(pattern: RegExp): string {
    pattern.lastIndex = this.#position
    const found = pattern.exec(this.#text)?.[0] ?? ''
    this.#position += found.length
    return found
  }

  #command(): SedCommand {
    const from = this.#address()
    const to =
      from !== undefined && this.#accept(/\s*,\s*/y) ? (this.#address() ?? this.#fail("unexpected ','")) : undefined
    const isNegated = this.#accept(/[ \t]*!?[ \t]*/y).includes('!')
    const name = this.#accept(/./sy) || this.#fail('missing command')
    const command: SedCommand = { from, to, isNegated, name, text: '', extra: '', target: 0 }
    if ('aic'.includes(name)) {
      this.#accept(/[ \t]*(?:\\[ \t]*\n|\\)?/y)
      const text = this.#accept(/(?:[^\\\n]|\\.)*/sy)
      return { ...command, text: withControlEscapes(text).replace(/\\(.)/gs, '$1') }
    }
    if ('rw'.includes(name)) return { ...command, text: this.#accept(/[^\n]*/y).trim() }
    if (':btT'.includes(name)) command.text = this.#accept(/[^\n;}]*/y).trim()
    else if ('qQ'.includes(name)) command.text = this.#accept(/[ \t]*\d*/y)
    else if (name === 's' || name === 'y') this.#substitution(command)
    else if ('elFRWv'.includes(name)) throw unsupported(`the command ${name}`)
    else if (!'{}=dDgGhHnNpPxz'.includes(name)) this.#fail(`unknown command: '${name}'`)
    this.#accept(/[ \t]*/y)
    if (name !== '{' && !/^[;\n}#]?$/.test(this.#text.charAt(this.#position)))
      this.#fail(name === 's' ? "unknown option to 's'" : 'extra characters after command')
    return command
  }

  #substitution(command: SedCommand): void {
    const delimiter = this.#accept(/[^\n\\]/y)
    const source = this.#delimited(delimiter, command.name === 's')
    const replacement = this.#delimited(delimiter, false)
    if (command.name === 'y') {
      Object.assign(command, { text: expandEscapes(source, 'format'), extra: expandEscapes(replacement, 'format') })
      if (command.text.length !== command.extra.length) this.#fail("strings for 'y' command are different lengths")
      return
    }
    const flags = this.#accept(/[gpiI\d]*/y)
    const unsupportedFlag = this.#accept(/[mMew]/y)
    if (unsupportedFlag !== '') throw unsupported(`the flag ${unsupportedFlag} of the command s`)
    const regex = this.#regex(source, /i/i.test(flags))
    const highest = Math.max(...replacement.matchAll(/\\(.)/gs).map(([, char]) => Number(char) || 0))
    if (regex !== undefined && highest > regex.groupCount)
      this.#fail(`invalid reference \\${highest} on 's' command's RHS`)
    Object.assign(command, { text: replacement, extra: flags, regex })
  }

  #address(): SedAddress | undefined {
    const [line, step = 0] = this.#accept(/\d+(?:~\d+)?/y).split('~')
    if (line) return { kind: 'line', line: Number(line), step: Number(step) }
    if (this.#accept(/\$/y)) return { kind: 'last' }
    const offset = this.#accept(/\+\d+/y)
    if (offset) return { kind: 'more', lines: Number(offset) }
    const delimiter = this.#accept(/\/|\\./y).slice(-1)
    return delimiter === ''
      ? undefined
      : { kind: 'match', regex: this.#regex(this.#delimited(delimiter, true), this.#accept(/I/y) !== '') }
  }

  #regex(source: string, ignoresCase: boolean): Regex | undefined {
    return source === '' ? undefined : new Regex(withControlEscapes(source), this.#syntax, ignoresCase)
  }

  /** Reads up to the next delimiter. A delimiter that is escaped with a backslash is a literal character. */
  #delimited(delimiter: string, isRegex: boolean): string {
    let text = ''
    for (;;) {
      const end = isRegex && this.#text[this.#position] === '[' ? findBracketEnd(this.#text, this.#position) : -1
      const next = end < 0 ? this.#accept(/\\.|[^\n]/sy) : this.#text.slice(this.#position, end + 1)
      if (end >= 0) this.#position = end + 1
      if (next === '' || delimiter === '') this.#fail('unterminated command')
      if (next === delimiter) return text
      text += next === `\\${delimiter}` && delimiter !== '&' ? delimiter : next
    }
  }
}
