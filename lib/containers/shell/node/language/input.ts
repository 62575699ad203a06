// The builtins that read input into variables: read, mapfile and getopts.

import { Failure } from '../system/failures.js'
import { type Options, parseOptions } from '../system/options.js'
import { readLine } from '../system/readers.js'
import type { Stream } from '../system/streams.js'
import { placeOf } from './arithmetic.js'
import type { Interpreter } from './interpreter.js'
import { isName } from './syntax.js'

/** Marks the following character as backslash-escaped. It is outside the byte range, so it cannot occur in the input. */
const shield = '\u0100'
const timedOutCode = 142

const endOf = (options: Options): string => (options.value('d') ?? '\n').charAt(0) || '\0'

export async function read(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, shell.dialect === 'bash' ? '+ r s e p= t= n= N= d= u= a=' : '+ r s p= t= n= d= u=')
  const { process } = shell
  const stream = process.file(options.number('u') ?? 0)
  if (stream.terminal !== undefined) await process.warn(options.value('p') ?? '')
  const delayMs = (options.number('t') ?? Number.POSITIVE_INFINITY) * 1000
  const { text, code } = await process.within(delayMs, async (signal, abort) => {
    // A trapped signal interrupts the wait for input.
    const watch = async (): Promise<void> => {
      while (!signal.aborted && (shell.pending.size === 0 || shell.isInTrap)) await shell.jobs.changed.wait(signal)
      abort()
    }
    if (shell.traps.size > 0) void watch()
    const { text, isWhole } = await readRecord(shell, stream, options, signal)
    return { text, code: isWhole ? 0 : signal.aborted && shell.dialect === 'bash' ? timedOutCode : 1 }
  })
  const array = options.value('a')
  const names = options.operands
  if (array !== undefined) shell.variables.setArray(array, split(text, shell.separators, Number.POSITIVE_INFINITY))
  else if (names.length === 0) shell.assign('REPLY', text.replaceAll(shield, ''))
  const fields = array === undefined ? split(text, options.has('N') ? '' : shell.separators, names.length) : []
  for (const [at, name] of names.entries()) {
    const place = placeOf(name)
    if (place === undefined) throw new Failure(`${name}: not a valid identifier`)
    shell.assign(place.name, fields[at] ?? '', shell.keyOf(place.name, place.index))
  }
  return code
}

async function readRecord({ process }: Interpreter, stream: Stream, options: Options, signal: AbortSignal) {
  const end = options.has('N') ? '' : endOf(options)
  const most = options.number('N') ?? options.number('n') ?? Number.POSITIVE_INFINITY
  const isRaw = options.has('r')
  let [text, count, isEscaped] = ['', 0, false]
  while (count < most) {
    const piece = await process.read(stream, signal)
    if (piece === undefined) return { text, isWhole: false }
    for (let at = 0; at < piece.length; at++) {
      const char = piece[at] as string
      const isEnd = char === end && !isEscaped
      const isDropped = isEnd || char === '\0' || (isEscaped ? char === '\n' : char === '\\' && !isRaw)
      if (!isDropped) {
        text += isEscaped ? shield + char : char
        count++
      }
      isEscaped = !isEscaped && char === '\\' && !isRaw
      if (!isEnd && count < most) continue
      stream.unread(piece.slice(at + 1))
      return { text, isWhole: true }
    }
    process.afford(text.length * 32) // Until the string is flattened, V8 stores it as a rope with one node per character.
  }
  return { text, isWhole: true }
}

/** Splits the text into a limited number of fields. The last field gets the remainder. */
function split(text: string, separators: string, most: number): string[] {
  const isSeparator = (at: number): boolean => at < text.length && separators.includes(text[at] as string) && text[at - 1] !== shield
  const isBlank = (at: number): boolean => isSeparator(at) && ' \t\n'.includes(text[at] as string)
  const fields: string[] = []
  let at = 0
  while (isBlank(at)) at++
  while (at < text.length && fields.length < most) {
    const start = at
    while (at < text.length && !isSeparator(at)) at++
    let end = at
    while (isBlank(at)) at++
    if (isSeparator(at)) at++
    while (isBlank(at)) at++
    if (fields.length === most - 1 && at < text.length) for (end = text.length; isBlank(end - 1); ) end--
    fields.push(text.slice(start, end).replaceAll(shield, ''))
  }
  return fields
}

export async function mapfile({ process, variables }: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ t d= n= s= u=')
  const [name = 'MAPFILE'] = options.operands
  if (!isName(name)) throw new Failure(`${name}: not a valid identifier`)
  const [end, skipped, most] = [endOf(options), options.number('s') ?? 0, options.number('n') || Number.POSITIVE_INFINITY]
  variables.setArray(name, [])
  for (let at = -skipped; at < most; at++) {
    const line = await readLine(process, process.file(options.number('u') ?? 0), end)
    if (line === undefined) return
    if (at >= 0) variables.set(name, line.endsWith(end) && (options.has('t') || end === '\0') ? line.slice(0, -1) : line, String(at))
  }
}

export async function getopts(shell: Interpreter, [letters, name, ...given]: readonly string[]): Promise<number> {
  if (letters === undefined || name === undefined) throw new Failure('usage: getopts optstring name [arg ...]', 2)
  const args = given.length > 0 ? given : shell.args
  let index = Number(shell.variables.get('OPTIND')) || 1
  let at = index === shell.optionPlace.index ? shell.optionPlace.at : 1
  const answer = (option: string, argument: string | undefined, code = 0): number => {
    shell.optionPlace = { index, at }
    shell.assign('OPTIND', String(index))
    shell.assign(name, option)
    if (argument === undefined) shell.variables.unset('OPTARG')
    else shell.assign('OPTARG', argument)
    return code
  }
  const word = args[index - 1] ?? ''
  if (word === '--') index++
  if (word === '--' || !/^-./.test(word)) return answer('?', undefined, 1)
  const letter = word.charAt(at++)
  const takesValue = letter !== ':' && letters.includes(`${letter}:`)
  const attached = word.slice(at)
  if (attached === '' || takesValue) [index, at] = [index + 1, 1]
  const value = takesValue ? attached || args[index++ - 1] : undefined
  const isKnown = letter !== ':' && letters.includes(letter)
  if (isKnown && (!takesValue || value !== undefined)) return answer(letter, value)
  if (isKnown) index--
  if (letters.startsWith(':')) return answer(isKnown ? ':' : '?', letter)
  await shell.process.warn(`${shell.name}: ${isKnown ? 'option requires an argument' : 'illegal option'} -- ${letter}\n`)
  return answer('?', undefined)
}
