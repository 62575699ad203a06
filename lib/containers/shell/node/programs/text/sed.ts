// Implements sed(1), which runs a script's commands on each line. With `-i`, the file is replaced by a new file, as in the real sed.

import { lowerCase, unescaped, upperCase } from '../../system/bytes.js'
import { Failure, reasonOf, trying } from '../../system/failures.js'
import { type Options, parseOptions } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { readFile, readLine } from '../../system/readers.js'
import type { Regex } from '../../system/regex.js'
import type { Stream } from '../../system/streams.js'
import { dirName } from '../files/files.js'
import { below } from '../files/walk.js'
import { type Address, type SedCommand, SedScript } from './sed-script.js'

export const sed: Program = async (process, args) => {
  const options = parseOptions(
    args,
    'n|quiet|silent e|expression= f|file= E|r|regexp-extended i|in-place? s|separate z|null-data u|unbuffered'
  )
  const names = [...options.operands]
  const parts: string[] = options.has('e', 'f') ? [] : names.splice(0, 1)
  for (const [name, value] of options.given)
    if (name === 'e' || name === 'f') parts.push(name === 'e' ? value : await readFile(process, value))
  if (parts.length === 0) throw new Failure('no script was given')
  if (options.has('i') && names.length === 0) throw new Failure('no input files')
  const { commands } = new SedScript(parts.join('\n'), options.has('E') ? 'extended' : 'basic')
  let code = 0
  for (const group of options.has('i', 's') && names.length > 0 ? names.map(name => [name]) : [names.length > 0 ? names : ['-']]) {
    const editor = new Editor(process, options, commands, group)
    await (options.has('i') ? inPlace(process, editor, group[0] as string, options.value('i') ?? '') : editor.run(process.file(1)))
    code = editor.code || code
    if (editor.hasQuit) break
  }
  return code
}

async function inPlace(process: Process, editor: Editor, name: string, suffix: string): Promise<void> {
  const old = await process.stat(name)
  if (old === undefined) return editor.run(process.file(1)) // The editor reports that the file is missing.
  if (!old.isFile) throw new Failure(`couldn't edit ${name}: not a regular file`, 4)
  const temporary = below(dirName(name), `sed${process.pid}.tmp`)
  const path = process.path(temporary)
  try {
    await trying(
      `couldn't open temporary file ${temporary}`,
      process.using(temporary, 'write', output => editor.run(output)),
      4
    )
    await process.fs.chmod(path, old.mode)
    await process.fs.chown(path, old).catch(() => undefined)
    if (suffix !== '') await process.fs.mv(process.path(name), process.path(name + suffix))
    await trying(`cannot rename ${temporary}`, process.fs.mv(path, process.path(name)), 4)
  } finally {
    await process.view.rm(path, { force: true }).catch(() => undefined)
  }
}

/** The action to take after a command. A number is the index of the command to jump to. */
type Step = number | 'end' | 'drop' | 'again' | undefined

class Editor {
  code = 0
  hasQuit = false
  readonly #process: Process
  readonly #commands: readonly SedCommand[]
  readonly #names: string[]
  readonly #end: string
  readonly #isQuiet: boolean
  /** The active address ranges, each with the line at which it started. */
  readonly #ranges = new Map<SedCommand, number>()
  readonly #files = new Map<string, Stream>()
  #input: Stream | undefined
  #output!: Stream
  #ahead: string | undefined
  #number = 0
  #space = ''
  #hold = ''
  #appended = ''
  #hasEnd = true // Whether the last line that was read had a line terminator.
  #owesEnd = false
  #hasReplaced = false
  #regexLast: Regex | undefined

  constructor(process: Process, options: Options, commands: readonly SedCommand[], names: readonly string[]) {
    this.#process = process
    this.#commands = commands
    this.#names = [...names]
    this.#end = options.has('z') ? '\0' : '\n'
    this.#isQuiet = options.has('n')
    for (const command of commands)
      if (command.from?.kind === 'line' && command.from.line + command.from.step === 0) this.#ranges.set(command, 0)
  }

  async run(output: Stream): Promise<void> {
    this.#output = output
    for (let step: Step; !this.hasQuit; ) {
      if (step !== 'again') {
        const line = await this.#next()
        if (line === undefined) break
        this.#space = line
        this.#hasReplaced = false
      }
      step = await this.#cycle()
      if (step === 'end' && !this.#isQuiet) await this.#printSpace()
      await this.#flushAppended()
    }
    this.#input?.release()
  }

  async #peek(): Promise<string | undefined> {
    const process = this.#process
    while (this.#ahead === undefined) {
      this.#ahead = this.#input && (await readLine(process, this.#input, this.#end))
      const name = this.#ahead === undefined ? this.#names.shift() : undefined
      if (name === undefined) break
      this.#input?.release()
      this.#input = await (name === '-' ? Promise.resolve(process.file(0).hold()) : process.open(name, 'read')).catch(async error => {
        await process.complain(`can't read ${name}: ${reasonOf(error)}`)
        this.code = process.isBusyBox ? 1 : 2
        return undefined
      })
    }
    return this.#ahead
  }

  async #next(): Promise<string | undefined> {
    const line = await this.#peek()
    if (line === undefined) return undefined
    this.#ahead = undefined
    this.#number++
    this.#hasEnd = line.endsWith(this.#end)
    return this.#hasEnd ? line.slice(0, -1) : line
  }

  /** An unterminated last line gets a terminator only if more output follows it. */
  async #print(text: string, owesEnd = false): Promise<void> {
    await this.#process.write(this.#output, (this.#owesEnd ? this.#end : '') + text)
    this.#owesEnd = owesEnd
  }

  #printSpace(): Promise<void> {
    return this.#print(this.#hasEnd ? this.#space + this.#end : this.#space, !this.#hasEnd)
  }

  async #flushAppended(): Promise<void> {
    if (this.#appended !== '') await this.#print(this.#appended)
    this.#appended = ''
  }

  async #cycle(): Promise<Step> {
    for (let at = 0; at < this.#commands.length; at++) {
      const command = this.#commands[at] as SedCommand
      if ((await this.#isSelected(command)) === command.isNegated) {
        if (command.name === '{') at = command.target
        continue
      }
      const step = this.#edit(command) ?? (await this.#transfer(command))
      this.#process.afford(this.#space.length + this.#hold.length + this.#appended.length)
      if (typeof step === 'string') return step
      if (step === undefined) continue
      await this.#process.breathe()
      at = step
    }
    return 'end'
  }

  async #isSelected(command: SedCommand): Promise<boolean> {
    const { from, to } = command
    if (from === undefined || to === undefined) return from === undefined || this.#matches(from)
    const since = this.#ranges.get(command)
    if (since === undefined && !(await this.#matches(from))) return false
    const lastLine = to.kind === 'line' ? to.line : to.kind === 'more' ? (since ?? this.#number) + to.lines : undefined
    const ends =
      lastLine === undefined ? (since !== undefined || to.kind === 'last') && (await this.#matches(to)) : this.#number >= lastLine
    if (ends) this.#ranges.delete(command)
    else this.#ranges.set(command, since ?? this.#number)
    return true
  }

  async #matches(address: Address): Promise<boolean> {
    if (address.kind === 'match') return this.#use(address.regex).test(this.#space)
    if (address.kind !== 'line') return address.kind === 'last' && (await this.#peek()) === undefined
    return address.step === 0
      ? this.#number === address.line
      : this.#number >= address.line && (this.#number - address.line) % address.step === 0
  }

  #use(regex: Regex | undefined): Regex {
    this.#regexLast = regex ?? this.#regexLast
    if (this.#regexLast === undefined) throw new Failure('no previous regular expression')
    return this.#regexLast
  }

  /** Runs the commands that do no I/O. */
  #edit({ name, text, more, target }: SedCommand): Step {
    const [space, hold, hadReplaced] = [this.#space, this.#hold, this.#hasReplaced]
    if ('gx'.includes(name)) this.#space = hold
    if ('hx'.includes(name)) this.#hold = space
    if (name === 'G') this.#space += `\n${hold}`
    if (name === 'H') this.#hold += `\n${space}`
    if (name === 'z') this.#space = ''
    if (name === 'y') this.#space = space.replace(/./gs, char => more[text.indexOf(char)] ?? char)
    if (name === 'a') this.#appended += `${text}\n`
    if ('tT'.includes(name)) this.#hasReplaced = false
    if (name === 'b' || (name === 't' && hadReplaced) || (name === 'T' && !hadReplaced)) return target
    if (name === 'D' && space.includes('\n')) {
      this.#space = space.slice(space.indexOf('\n') + 1)
      return 'again'
    }
    if ('qQ'.includes(name)) Object.assign(this, { hasQuit: true, code: Number(text) })
    return name === 'q' ? 'end' : 'dDQ'.includes(name) ? 'drop' : undefined
  }

  async #transfer(command: SedCommand): Promise<Step> {
    const { name, text } = command
    const process = this.#process
    if (name === 'p' || (name === 's' && (await this.#substitute(command)) && command.more.includes('p'))) await this.#printSpace()
    else if (name === 'P') await this.#print(`${this.#space.split('\n', 1)[0]}\n`)
    else if (name === '=') await this.#print(`${this.#number}\n`)
    else if (name === 'i' || (name === 'c' && !this.#ranges.has(command))) await this.#print(`${text}\n`)
    else if (name === 'r') this.#appended += await readFile(process, text).catch(() => '')
    else if (name === 'w') {
      if (!this.#files.has(text)) this.#files.set(text, process.keep(await trying(text, process.open(text, 'write'), 4)))
      await process.write(this.#files.get(text) as Stream, `${this.#space}\n`)
    } else if (name === 'n' || name === 'N') {
      if ((await this.#peek()) === undefined) return 'end'
      if (name === 'n' && !this.#isQuiet) await this.#printSpace()
      await this.#flushAppended()
      this.#space = (name === 'N' ? `${this.#space}\n` : '') + (await this.#next())
    }
    return name === 'c' ? 'drop' : undefined
  }

  async #substitute({ regex, text, more }: SedCommand): Promise<boolean> {
    const first = Number(/\d+/.exec(more)?.[0] ?? 1)
    let [result, from, count] = ['', 0, 0]
    for (const { start, end, groups } of this.#use(regex).all(this.#space)) {
      if (++count < first) continue
      result += this.#space.slice(from, start) + replacementOf(text, groups)
      from = end
      this.#process.afford(result.length + count * 64)
      if (!more.includes('g')) break
      await this.#process.breathe()
    }
    if (count < first) return false
    this.#space = result + this.#space.slice(from)
    this.#hasReplaced = true
    return true
  }
}

function replacementOf(template: string, groups: readonly string[]): string {
  let [lasting, once] = ['', '']
  const cased = (text: string, letter: string): string => (/u/i.test(letter) ? upperCase(text) : /l/i.test(letter) ? lowerCase(text) : text)
  return template.replace(/\\x[\da-fA-F]{2}|\\(.)|&|[^\\&]+/gs, (all, char?: string) => {
    if (char !== undefined && 'ULEul'.includes(char)) {
      if ('ul'.includes(char)) once = char
      else lasting = char
      return ''
    }
    const group = all === '&' ? groups[0] : /\d/.test(char ?? '') ? (groups[Number(char)] ?? '') : undefined
    const text = cased(group ?? (char === undefined || 'ntr'.includes(char) ? unescaped(all, 'format') : char), lasting)
    const first = cased(text.charAt(0), once)
    if (text !== '') once = ''
    return first + text.slice(1)
  })
}
