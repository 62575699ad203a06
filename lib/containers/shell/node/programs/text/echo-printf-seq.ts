// Programs that generate output from their arguments: echo, printf, yes and seq.

import { expandEscapes, quoteIfNeeded } from '../../system/byte-strings.js'
import { ProgramError, unsupported } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import {
  conversionPattern,
  formatFloat,
  formatInteger,
  formatText,
  type PrintfConversion,
  parseConversion
} from '../../system/printf-conversions.js'
import type { Process, Program } from '../../system/process.js'
import { formatTime } from '../date.js'

const batchBytes = 8192

export const echo: Program = (process, args) => {
  const first = args.findIndex(arg => !/^-[neE]+$/.test(arg))
  const flags = (first < 0 ? args : args.slice(0, first)).join('')
  const text = (first < 0 ? '' : args.slice(first).join(' ')) + (flags.includes('n') ? '' : '\n')
  return process.print(/e[^E]*$/.test(flags) ? expandEscapes(truncateAtStopEscape(text), 'echo') : text)
}

/** `\c` ends the output. */
function truncateAtStopEscape(text: string): string {
  for (const { 0: pair, index } of text.matchAll(/\\./gs)) if (pair === '\\c') return text.slice(0, index)
  return text
}

/** Returns the output and exit code of printf. The format is reused until all arguments are consumed. */
export async function formatPrintf(
  process: Process,
  [format = '', ...args]: readonly string[]
): Promise<{ text: string; code: number }> {
  let [text, code, at] = ['', 0, 0]
  const next = (): string => args[at++] ?? ''
  do {
    const before = at
    for (let rest = format; rest !== '';) {
      const found = conversionPattern.exec(rest)
      text += expandEscapes(rest.slice(0, found?.index), 'format')
      if (found === null) break
      rest = rest.slice(found.index + found[0].length)
      const conversion = parseConversion(found, () => Number(next()) || 0)
      process.checkMemory(text.length + conversion.width + (conversion.precision ?? 0))
      const arg = conversion.letter === '%' ? '' : next()
      const converted = convert(process, conversion, arg)
      if (converted === undefined) await process.warn(`printf: ${arg}: invalid number\n`)
      if (converted === undefined) code = 1
      text += converted ?? convert(process, conversion, '')
      if (conversion.letter === 'b' && truncateAtStopEscape(arg) !== arg) return { text, code }
    }
    if (at === before) break
    await process.yieldCpu()
  } while (at < args.length)
  return { text, code }
}

/** Formats one argument. Returns undefined if a numeric conversion gets an invalid number. */
function convert(process: Process, conversion: PrintfConversion, arg: string): string | undefined {
  const { letter } = conversion
  const number = /^['"]./s.test(arg) ? String(arg.charCodeAt(1)) : arg.trim() || '0'
  if (letter === '%') return '%'
  if (letter === 's' || letter === 'c') return formatText(conversion, letter === 'c' ? arg.charAt(0) : arg)
  if (letter === 'b') return formatText(conversion, expandEscapes(truncateAtStopEscape(arg), 'argument'))
  if (letter === 'q')
    return formatText(conversion, /^[ -~]+$/.test(arg) ? arg.replace(/[^\w@%+=:./-]/g, '\\$&') : quoteIfNeeded(arg))
  if (letter.endsWith(')T')) {
    const atMs = arg === '' || arg === '-1' ? process.host.clusterMs() : Number(arg) * 1000
    return Number.isNaN(atMs)
      ? undefined
      : formatText(conversion, formatTime(letter.slice(1, -2), atMs, process.env.get('TZ')))
  }
  if (/^[fFeEgG]$/.test(letter))
    return Number.isNaN(Number(number)) ? undefined : formatFloat(conversion, Number(number))
  if (!/^[diuoxX]$/.test(letter)) throw unsupported(`the conversion %${letter}`)
  const [, sign, digits] = /^([-+]?)(0[xX][\da-fA-F]{1,16}|0[0-7]{0,22}|[1-9]\d{0,19})$/.exec(number) ?? []
  return digits === undefined
    ? undefined
    : formatInteger(conversion, BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n))
}

const printf: Program = async (process, args) => {
  const { text, code } = await formatPrintf(
    process,
    parseOptions(args[0] === '--' ? args : ['--', ...args], '').expectOperands(1)
  )
  await process.print(text)
  return code
}

const yes: Program = async (process, args) => {
  const line = `${args.length === 0 ? 'y' : args.join(' ')}\n`
  for (const batch = line.repeat(Math.ceil(batchBytes / line.length)); ;) await process.print(batch)
}

const seq: Program = async (process, args) => {
  const first = args.findIndex((arg, at) => /^-?[\d.]/.test(arg) && !/^-[sf]$/.test(args[at - 1] ?? ''))
  const options = parseOptions(
    first < 0 ? args : args.toSpliced(first, 0, '--'),
    'w|equal-width s|separator= f|format='
  )
  const operands = options.operands.filter(operand => operand !== '--')
  const invalid = operands.find(operand => !/^[-+]?(\d+\.?\d*|\.\d+)$/.test(operand))
  if (invalid !== undefined || operands.length === 0 || operands.length > 3)
    throw new ProgramError(`invalid argument '${invalid ?? ''}'`)
  const [from = '1', step = '1', to = ''] = [
    operands.length > 1 ? operands[0] : '1',
    operands.length > 2 ? operands[1] : '1',
    operands.at(-1)
  ]
  if (Number(step) === 0) throw new ProgramError(`invalid Zero increment value: '${step}'`)
  const precision = Math.max(...[from, step].map(text => text.split('.')[1]?.length ?? 0))
  const width = options.has('w')
    ? Math.max(...[from, to].map(text => Math.max(text.length, Number(text).toFixed(precision).length)))
    : 0
  const format = options.value('f')
  const count = Math.floor((Number(to) - Number(from)) / Number(step) + 1e-9) + 1
  let text = ''
  for (let at = 0; at < count; at++) {
    const value = Number(from) + at * Number(step)
    const formatDefault = (): string =>
      width + precision === 0 ? String(value) : formatFloat({ flags: '0', width, precision, letter: 'f' }, value)
    text += format === undefined ? formatDefault() : (await formatPrintf(process, [format, String(value)])).text
    text += at === count - 1 ? '\n' : (options.value('s') ?? '\n')
    if (text.length < batchBytes) continue
    await process.print(text)
    text = ''
  }
  await process.print(text)
}

export const printingPrograms: Readonly<Record<string, Program>> = {
  ...{ echo, printf, yes, seq },
  true: async () => 0,
  false: async () => 1,
  clear: process => process.print('\x1b[H\x1b[2J')
}
