// The builtins that read input into variables: read, mapfile and getopts.

import { ProgramError } from '../system/errors.js'
import { type ParsedOptions, parseOptions } from '../system/getopt-parser.js'
import { readLine } from '../system/input-readers.js'
import type { Stream } from '../system/streams.js'
import { parseVariableRef } from './arithmetic.js'
import type { Interpreter } from './interpreter.js'
import { isIdentifier } from './syntax-tree.js'

/**
 * Marks the following character as backslash-escaped. It is outside the byte range, so it cannot occur in the input.
 */
const escapeMarker = '\u0100'
const timedOutCode = 142

const delimiterOf = (options: ParsedOptions): string => (options.value('d') ?? '\n').charAt(0) || '\0'

export async function read(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, shell.dialect === 'bash' ? '+ r s e p= t= n= N= d= u= a=' : '+ r s p= t= n= d= u=')
  const { process } = shell
  const stream = process.file(options.number('u') ?? 0)
  if (stream.terminal !== undefined) await process.warn(options.value('p') ?? '')
  const delayMs = (options.number('t') ?? Number.POSITIVE_INFINITY) * 1000
  const { text, code } = await process.withTimeout(delayMs, async (signal, abort) => {
    // A trapped signal interrupts the wait for input.
    const abortOnTrap = async (): Promise<void> => {
      while (!signal.aborted && (shell.pendingSignals.size === 0 || shell.isInTrap))
        await shell.jobs.changed.wait(signal)
      abort()
    }
    if (shell.traps.size > 0) void abortOnTrap()
    const { text, isComplete } = await readRecord(shell, stream, options, signal)
    return { text, code: isComplete ? 0 : signal.aborted && shell.dialect === 'bash' ? timedOutCode : 1 }
  })
  const array = options.value('a')
  const names = options.operands
  if (array !== undefined)
    shell.variables.setArray(array, splitFields(text, shell.separators, Number.POSITIVE_INFINITY))
  else if (names.length === 0) shell.assign('REPLY', text.replaceAll(escapeMarker, ''))
  const fields = array === undefined ? splitFields(text, options.has('N') ? '' : shell.separators, names.length) : []
  for (const [at, name] of names.entries()) {
    const ref = parseVariableRef(name)
    if (ref === undefined) throw new ProgramError(`${name}: not a valid identifier`)
    shell.assign(ref.name, fields[at] ?? '', shell.keyOf(ref.name, ref.index))
  }
  return code
}

async function readRecord({ process }: Interpreter, stream: Stream, options: ParsedOptions, signal: AbortSignal) {
  const end = options.has('N') ? '' : delimiterOf(options)
  const limit = options.number('N') ?? options.number('n') ?? Number.POSITIVE_INFINITY
  const isRaw = options.has('r')
  let [text, count, isEscaped] = ['', 0, false]
  while (count < limit) {
    const chunk = await process.read(stream, signal)
    if (chunk === undefined) return { text, isComplete: false }
    for (let at = 0; at < chunk.length; at++) {
      const char = chunk[at] as string
      const isEnd = char === end && !isEscaped
      const isDropped = isEnd || char === '\0' || (isEscaped ? char === '\n' : char === '\\' && !isRaw)
      if (!isDropped) {
        text += isEscaped ? escapeMarker + char : char
        count++
      }
      isEscaped = !isEscaped && char === '\\' && !isRaw
      if (!isEnd && count < limit) continue
      stream.unread(chunk.slice(at + 1))
      return { text, isComplete: true }
    }
    // Until the string is flattened, V8 stores it as a rope with one node per character.
    process.checkMemory(text.length * 32)
  }
  return { text, isComplete: true }
}

/** Splits the text into a limited number of fields. The last field gets the remainder. */
function splitFields(text: string, separators: string, limit: number): string[] {
  const isSeparator = (at: number): boolean =>
    at < text.length && separators.includes(text[at] as string) && text[at - 1] !== escapeMarker
  const isBlank = (at: number): boolean => isSeparator(at) && ' \t\n'.includes(text[at] as string)
  const fields: string[] = []
  let at = 0
  while (isBlank(at)) at++
  while (at < text.length && fields.length < limit) {
    const start = at
    while (at < text.length && !isSeparator(at)) at++
    let end = at
    while (isBlank(at)) at++
    if (isSeparator(at)) at++
    while (isBlank(at)) at++
    if (fields.length === limit - 1 && at < text.length) for (end = text.length; isBlank(end - 1);) end--
    fields.push(text.slice(start, end).replaceAll(escapeMarker, ''))
  }
  return fields
}

export async function mapfile({ process, variables }: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ t d= n= s= u=')
  const [name = 'MAPFILE'] = options.operands
  if (!isIdentifier(name)) throw new ProgramError(`${name}: not a valid identifier`)
  const [end, skipped, limit] = [
    delimiterOf(options),
    options.number('s') ?? 0,
    options.number('n') || Number.POSITIVE_INFINITY
  ]
  variables.setArray(name, [])
  for (let at = -skipped; at < limit; at++) {
    const line = await readLine(process, process.file(options.number('u') ?? 0), end)
    if (line === undefined) return
    if (at >= 0)
      variables.set(
        name,
        line.endsWith(end) && (options.has('t') || end === '\0') ? line.slice(0, -1) : line,
        String(at)
      )
  }
}

export async function getopts(
  shell: Interpreter,
  [optstring, name, ...explicitArgs]: readonly string[]
): Promise<number> {
  if (optstring === undefined || name === undefined)
    throw new ProgramError('usage: getopts optstring name [arg ...]', 2)
  const args = explicitArgs.length > 0 ? explicitArgs : shell.args
  let index = Number(shell.variables.get('OPTIND')) || 1
  let at = index === shell.getoptsPosition.index ? shell.getoptsPosition.at : 1
  const setResult = (option: string, argument: string | undefined, code = 0): number => {
    shell.getoptsPosition = { index, at }
    shell.assign('OPTIND', String(index))
    shell.assign(name, option)
    if (argument === undefined) shell.variables.unset('OPTARG')
    else shell.assign('OPTARG', argument)
    return code
  }
  const word = args[index - 1] ?? ''
  if (word === '--') index++
  if (word === '--' || !/^-./.test(word)) return setResult('?', undefined, 1)
  const letter = word.charAt(at++)
  const takesValue = letter !== ':' && optstring.includes(`${letter}:`)
  const attached = word.slice(at)
  if (attached === '' || takesValue) [index, at] = [index + 1, 1]
  const value = takesValue ? attached || args[index++ - 1] : undefined
  const isKnown = letter !== ':' && optstring.includes(letter)
  if (isKnown && (!takesValue || value !== undefined)) return setResult(letter, value)
  if (isKnown) index--
  if (optstring.startsWith(':')) return setResult(isKnown ? ':' : '?', letter)
  await shell.process.warn(
    `${shell.name}: ${isKnown ? 'option requires an argument' : 'illegal option'} -- ${letter}\n`
  )
  return setResult('?', undefined)
}
