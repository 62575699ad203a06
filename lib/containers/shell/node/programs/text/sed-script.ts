// Parses a sed(1) script with GNU sed's syntax.

import { unescaped } from '../../system/bytes.js'
import { Failure, unsupported } from '../../system/failures.js'
import { bracketEnd, Regex, type RegexSyntax, withControlEscapes } from '../../system/regex.js'

export type Address =
  | { readonly kind: 'line'; readonly line: number; readonly step: number }
  | { readonly kind: 'last' }
  | { readonly kind: 'more'; readonly lines: number }
  /** An undefined `regex` means the most recently used regular expression. */
  | { readonly kind: 'match'; readonly regex: Regex | undefined }

export interface SedCommand {
  readonly from: Address | undefined
  readonly to: Address | undefined
  readonly isNegated: boolean
  readonly name: string
  /** The command's argument, which is a text, label, file name or replacement. */
  text: string
  regex?: Regex | undefined
  /** The flags of an `s` command, or the target characters of a `y` command. */
  more: string
  /** The index of the command that a branch jumps to, or that closes a block. */
  target: number
}

export class SedScript {
  readonly commands: SedCommand[] = []
  readonly #text: string
  readonly #syntax: RegexSyntax
  #at = 0

  constructor(text: string, syntax: RegexSyntax) {
    this.#text = text
    this.#syntax = syntax
    const open: SedCommand[] = []
    for (this.#take(/[\s;]*/y); this.#at < text.length; this.#take(/[\s;]*/y)) {
      if (this.#take(/#[^\n]*/y)) continue
      const command = this.#command()
      if (command.name === '{') open.push(command)
      if (command.name === '}') (open.pop() ?? this.#fail("unexpected '}'")).target = this.commands.length
      this.commands.push(command)
    }
    if (open.length > 0) this.#fail("unmatched '{'")
    for (const command of this.commands.filter(({ name }) => 'btT'.includes(name))) {
      command.target =
        command.text === '' ? this.commands.length : this.commands.findIndex(({ name, text }) => name === ':' && text === command.text)
      if (command.target < 0) this.#fail(`can't find label '${command.text}'`)
    }
  }

  #fail(message: string): never {
    throw new Failure(`char ${this.#at}: ${message}`)
  }

  #take(form: RegExp): string {
    form.lastIndex = this.#at
    const found = form.exec(this.#text)?.[0] ?? ''
    this.#at += found.length
    return found
  }

  #command(): SedCommand {
    const from = this.#address()
    const to = from !== undefined && this.#take(/\s*,\s*/y) ? (this.#address() ?? this.#fail("unexpected ','")) : undefined
    const isNegated = this.#take(/[ \t]*!?[ \t]*/y).includes('!')
    const name = this.#take(/./sy) || this.#fail('missing command')
    const command: SedCommand = { from, to, isNegated, name, text: '', more: '', target: 0 }
    if ('aic'.includes(name)) {
      this.#take(/[ \t]*(?:\\[ \t]*\n|\\)?/y)
      const text = this.#take(/(?:[^\\\n]|\\.)*/sy)
      return { ...command, text: withControlEscapes(text).replace(/\\(.)/gs, '$1') }
    }
    if ('rw'.includes(name)) return { ...command, text: this.#take(/[^\n]*/y).trim() }
    if (':btT'.includes(name)) command.text = this.#take(/[^\n;}]*/y).trim()
    else if ('qQ'.includes(name)) command.text = this.#take(/[ \t]*\d*/y)
    else if (name === 's' || name === 'y') this.#substitution(command)
    else if ('elFRWv'.includes(name)) throw unsupported(`the command ${name}`)
    else if (!'{}=dDgGhHnNpPxz'.includes(name)) this.#fail(`unknown command: '${name}'`)
    this.#take(/[ \t]*/y)
    if (name !== '{' && !/^[;\n}#]?$/.test(this.#text.charAt(this.#at)))
      this.#fail(name === 's' ? "unknown option to 's'" : 'extra characters after command')
    return command
  }

  #substitution(command: SedCommand): void {
    const delimiter = this.#take(/[^\n\\]/y)
    const source = this.#delimited(delimiter, command.name === 's')
    const replacement = this.#delimited(delimiter, false)
    if (command.name === 'y') {
      Object.assign(command, { text: unescaped(source, 'format'), more: unescaped(replacement, 'format') })
      if (command.text.length !== command.more.length) this.#fail("strings for 'y' command are different lengths")
      return
    }
    const more = this.#take(/[gpiI\d]*/y)
    const other = this.#take(/[mMew]/y)
    if (other !== '') throw unsupported(`the flag ${other} of the command s`)
    const regex = this.#regex(source, /i/i.test(more))
    const highest = Math.max(...[...replacement.matchAll(/\\(.)/gs)].map(([, char]) => Number(char) || 0))
    if (regex !== undefined && highest > regex.groupCount) this.#fail(`invalid reference \\${highest} on 's' command's RHS`)
    Object.assign(command, { text: replacement, more, regex })
  }

  #address(): Address | undefined {
    const [line, step = 0] = this.#take(/\d+(?:~\d+)?/y).split('~')
    if (line) return { kind: 'line', line: Number(line), step: Number(step) }
    if (this.#take(/\$/y)) return { kind: 'last' }
    const more = this.#take(/\+\d+/y)
    if (more) return { kind: 'more', lines: Number(more) }
    const delimiter = this.#take(/\/|\\./y).slice(-1)
    return delimiter === '' ? undefined : { kind: 'match', regex: this.#regex(this.#delimited(delimiter, true), this.#take(/I/y) !== '') }
  }

  #regex(source: string, ignoresCase: boolean): Regex | undefined {
    return source === '' ? undefined : new Regex(withControlEscapes(source), this.#syntax, ignoresCase)
  }

  /** Reads up to the next delimiter. A delimiter that is escaped with a backslash is a literal character. */
  #delimited(delimiter: string, isRegex: boolean): string {
    let text = ''
    for (;;) {
      const end = isRegex && this.#text[this.#at] === '[' ? bracketEnd(this.#text, this.#at) : -1
      const next = end < 0 ? this.#take(/\\.|[^\n]/sy) : this.#text.slice(this.#at, end + 1)
      if (end >= 0) this.#at = end + 1
      if (next === '' || delimiter === '') this.#fail('unterminated command')
      if (next === delimiter) return text
      text += next === `\\${delimiter}` && delimiter !== '&' ? delimiter : next
    }
  }
}
