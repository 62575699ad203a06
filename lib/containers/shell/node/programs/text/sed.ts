// Implements sed(1), which runs a script's commands on each line. With `-i`, the file is replaced by a new file, as in
// the real sed.

import { expandEscapes, lowerCase, upperCase } from '../../system/byte-strings.js'
import { ProgramError, strerror, withErrorContext } from '../../system/errors.js'
import { type ParsedOptions, parseOptions } from '../../system/getopt-parser.js'
import { readFile, readLine } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import type { Regex } from '../../system/regex.js'
import type { Stream } from '../../system/streams.js'
import { dirName } from '../files/file-operations.js'
import { joinPath } from '../files/walk.js'
import { type SedAddress, type SedCommand, SedScript } from './sed-script.js'

export const sed: Program = async (process, args) => {
  const options = parseOptions(
    args,
    'n|quiet|silent e|expression= f|file= E|r|regexp-extended i|in-place? s|separate z|null-data u|unbuffered'
  )
  const names = [...options.operands]
  const scripts: string[] = options.has('e', 'f') ? [] : names.splice(0, 1)
  for (const [name, value] of options.entries)
    if (name === 'e' || name === 'f') scripts.push(name === 'e' ? value : await readFile(process, value))
  if (scripts.length === 0) throw new ProgramError('no script was given')
  if (options.has('i') && names.length === 0) throw new ProgramError('no input files')
  const { commands } = new SedScript(scripts.join('\n'), options.has('E') ? 'extended' : 'basic')
  let code = 0
  for (const group of options.has('i', 's') && names.length > 0
    ? names.map(name => [name])
    : [names.length > 0 ? names : ['-']]) {
    const editor = new StreamEditor(process, options, commands, group)
    await (options.has('i')
      ? editInPlace(process, editor, group[0] as string, options.value('i') ?? '')
      : editor.run(process.file(1)))
    code = editor.code || code
    if (editor.hasQuit) break
  }
  return code
}

async function editInPlace(process: Process, editor: StreamEditor, name: string, suffix: string): Promise<void> {
  const original = await process.stat(name)
  if (original === undefined) return editor.run(process.file(1)) // The editor reports that the file is missing.
  if (!original.isFile) throw new ProgramError(`couldn't edit ${name}: not a regular file`, 4)
  const temporary = joinPath(dirName(name), `sed${process.pid}.tmp`)
  const path = process.path(temporary)
  try {
    await withErrorContext(
      `couldn't open temporary file ${temporary}`,
      process.withFile(temporary, 'write', output => editor.run(output)),
      4
    )
    await process.fs.chmod(path, original.mode)
    await process.fs.chown(path, original).catch(() => undefined)
    if (suffix !== '') await process.fs.mv(process.path(name), process.path(name + suffix))
    await withErrorContext(`cannot rename ${temporary}`, process.fs.mv(path, process.path(name)), 4)
  } finally {
    await process.view.rm(path, { force: true }).catch(() => undefined)
  }
}

/** The action to take after a command. A number is the index of the command to jump to. */
type NextAction = number | 'end' | 'drop' | 'again' | undefined

class StreamEditor {
  code = 0
  hasQuit = false
  readonly #process: Process
  readonly #commands: readonly SedCommand[]
  readonly #fileNames: string[]
  readonly #terminator: string
  readonly #isQuiet: boolean
  /** The active address ranges, each with the line at which it started. */
  readonly #ranges = new Map<SedCommand, number>()
  readonly #files = new Map<string, Stream>()
  #input: Stream | undefined
  #output!: Stream
  #lookahead: string | undefined
  #lineNumber = 0
  #patternSpace = ''
  #holdSpace = ''
  #appended = ''
  #hasTerminator = true // Whether the last line that was read had a line terminator.
  #needsTerminator = false
  #hasReplaced = false
  #lastRegex: Regex | undefined

  constructor(process: Process, options: ParsedOptions, commands: readonly SedCommand[], names: readonly string[]) {
    this.#process = process
    this.#commands = commands
    this.#fileNames = [...names]
    this.#terminator = options.has('z') ? '\0' : '\n'
    this.#isQuiet = options.has('n')
    for (const command of commands)
      if (command.from?.kind === 'line' && command.from.line + command.from.step === 0) this.#ranges.set(command, 0)
  }

  async run(output: Stream): Promise<void> {
    this.#output = output
    for (let step: NextAction; !this.hasQuit;) {
      if (step !== 'again') {
        const line = await this.#next()
        if (line === undefined) break
        this.#patternSpace = line
        this.#hasReplaced = false
      }
      step = await this.#cycle()
      if (step === 'end' && !this.#isQuiet) await this.#printPatternSpace()
      await this.#flushAppended()
    }
    this.#input?.release()
  }

  async #peek(): Promise<string | undefined> {
    const process = this.#process
    while (this.#lookahead === undefined) {
      this.#lookahead = this.#input && (await readLine(process, this.#input, this.#terminator))
      const name = this.#lookahead === undefined ? this.#fileNames.shift() : undefined
      if (name === undefined) break
      this.#input?.release()
      this.#input = await (name === '-' ? Promise.resolve(process.file(0).retain()) : process.open(name, 'read')).catch(
        async error => {
          await process.printError(`can't read ${name}: ${strerror(error)}`)
          this.code = process.isBusyBox ? 1 : 2
          return undefined
        }
      )
    }
    return this.#lookahead
  }

  async #next(): Promise<string | undefined> {
    const line = await this.#peek()
    if (line === undefined) return undefined
    this.#lookahead = undefined
    this.#lineNumber++
    this.#hasTerminator = line.endsWith(this.#terminator)
    return this.#hasTerminator ? line.slice(0, -1) : line
  }

  /** An unterminated last line gets a terminator only if more output follows it. */
  async #print(text: string, needsTerminator = false): Promise<void> {
    await this.#process.write(this.#output, (this.#needsTerminator ? this.#terminator : '') + text)
    this.#needsTerminator = needsTerminator
  }

  #printPatternSpace(): Promise<void> {
    return this.#print(
      this.#hasTerminator ? this.#patternSpace + this.#terminator : this.#patternSpace,
      !this.#hasTerminator
    )
  }

  async #flushAppended(): Promise<void> {
    if (this.#appended !== '') await this.#print(this.#appended)
    this.#appended = ''
  }

  async #cycle(): Promise<NextAction> {
    for (let at = 0; at < this.#commands.length; at++) {
      const command = this.#commands[at] as SedCommand
      if ((await this.#isSelected(command)) === command.isNegated) {
        if (command.name === '{') at = command.target
        continue
      }
      const step = this.#runEditCommand(command) ?? (await this.#runIoCommand(command))
      this.#process.checkMemory(this.#patternSpace.length + this.#holdSpace.length + this.#appended.length)
      if (typeof step === 'string') return step
      if (step === undefined) continue
      await this.#process.yieldCpu()
      at = step
    }
    return 'end'
  }

  async #isSelected(command: SedCommand): Promise<boolean> {
    const { from, to } = command
    if (from === undefined || to === undefined) return from === undefined || this.#matches(from)
    const startLine = this.#ranges.get(command)
    if (startLine === undefined && !(await this.#matches(from))) return false
    const lastLine =
      to.kind === 'line' ? to.line : to.kind === 'more' ? (startLine ?? this.#lineNumber) + to.lines : undefined
    const ends =
      lastLine === undefined
        ? (startLine !== undefined || to.kind === 'last') && (await this.#matches(to))
        : this.#lineNumber >= lastLine
    if (ends) this.#ranges.delete(command)
    else this.#ranges.set(command, startLine ?? this.#lineNumber)
    return true
  }

  async #matches(address: SedAddress): Promise<boolean> {
    if (address.kind === 'match') return this.#resolveRegex(address.regex).test(this.#patternSpace)
    if (address.kind !== 'line') return address.kind === 'last' && (await this.#peek()) === undefined
    return address.step === 0
      ? this.#lineNumber === address.line
      : this.#lineNumber >= address.line && (this.#lineNumber - address.line) % address.step === 0
  }

  #resolveRegex(regex: Regex | undefined): Regex {
    this.#lastRegex = regex ?? this.#lastRegex
    if (this.#lastRegex === undefined) throw new ProgramError('no previous regular expression')
    return this.#lastRegex
  }

  /** Runs the commands that do no I/O. */
  #runEditCommand({ name, text, extra, target }: SedCommand): NextAction {
    const [space, hold, hadReplaced] = [this.#patternSpace, this.#holdSpace, this.#hasReplaced]
    if ('gx'.includes(name)) this.#patternSpace = hold
    if ('hx'.includes(name)) this.#holdSpace = space
    if (name === 'G') this.#patternSpace += `\n${hold}`
    if (name === 'H') this.#holdSpace += `\n${space}`
    if (name === 'z') this.#patternSpace = ''
    if (name === 'y') this.#patternSpace = space.replace(/./gs, char => extra[text.indexOf(char)] ?? char)
    if (name === 'a') this.#appended += `${text}\n`
    if ('tT'.includes(name)) this.#hasReplaced = false
    if (name === 'b' || (name === 't' && hadReplaced) || (name === 'T' && !hadReplaced)) return target
    if (name === 'D' && space.includes('\n')) {
      this.#patternSpace = space.slice(space.indexOf('\n') + 1)
      return 'again'
    }
    if ('qQ'.includes(name)) Object.assign(this, { hasQuit: true, code: Number(text) })
    return name === 'q' ? 'end' : 'dDQ'.includes(name) ? 'drop' : undefined
  }

  async #runIoCommand(command: SedCommand): Promise<NextAction> {
    const { name, text } = command
    const process = this.#process
    if (name === 'p' || (name === 's' && (await this.#substitute(command)) && command.extra.includes('p')))
      await this.#printPatternSpace()
    else if (name === 'P') await this.#print(`${this.#patternSpace.split('\n', 1)[0]}\n`)
    else if (name === '=') await this.#print(`${this.#lineNumber}\n`)
    else if (name === 'i' || (name === 'c' && !this.#ranges.has(command))) await this.#print(`${text}\n`)
    else if (name === 'r') this.#appended += await readFile(process, text).catch(() => '')
    else if (name === 'w') {
      if (!this.#files.has(text))
        this.#files.set(text, process.adoptStream(await withErrorContext(text, process.open(text, 'write'), 4)))
      await process.write(this.#files.get(text) as Stream, `${this.#patternSpace}\n`)
    } else if (name === 'n' || name === 'N') {
      if ((await this.#peek()) === undefined) return 'end'
      if (name === 'n' && !this.#isQuiet) await this.#printPatternSpace()
      await this.#flushAppended()
      this.#patternSpace = (name === 'N' ? `${this.#patternSpace}\n` : '') + (await this.#next())
    }
    return name === 'c' ? 'drop' : undefined
  }

  async #substitute({ regex, text, extra }: SedCommand): Promise<boolean> {
    const first = Number(/\d+/.exec(extra)?.[0] ?? 1)
    let [result, from, count] = ['', 0, 0]
    for (const { start, end, groups } of this.#resolveRegex(regex).findAll(this.#patternSpace)) {
      if (++count < first) continue
      result += this.#patternSpace.slice(from, start) + expandReplacement(text, groups)
      from = end
      this.#process.checkMemory(result.length + count * 64)
      if (!extra.includes('g')) break
      await this.#process.yieldCpu()
    }
    if (count < first) return false
    this.#patternSpace = result + this.#patternSpace.slice(from)
    this.#hasReplaced = true
    return true
  }
}

function expandReplacement(template: string, groups: readonly string[]): string {
  let [caseMode, nextCharCase] = ['', '']
  const applyCase = (text: string, letter: string): string =>
    /u/i.test(letter) ? upperCase(text) : /l/i.test(letter) ? lowerCase(text) : text
  return template.replace(/\\x[\da-fA-F]{2}|\\(.)|&|[^\\&]+/gs, (all, char?: string) => {
    if (char !== undefined && 'ULEul'.includes(char)) {
      if ('ul'.includes(char)) nextCharCase = char
      else caseMode = char
      return ''
    }
    const group = all === '&' ? groups[0] : /\d/.test(char ?? '') ? (groups[Number(char)] ?? '') : undefined
    const text = applyCase(
      group ?? (char === undefined || 'ntr'.includes(char) ? expandEscapes(all, 'format') : char),
      caseMode
    )
    const first = applyCase(text.charAt(0), nextCharCase)
    if (text !== '') nextCharCase = ''
    return first + text.slice(1)
  })
}
