// Implements test(1) and expr(1), which evaluate expressions on files, strings and numbers.

import { getOwn } from '../../../../runtime/std/index.js'
import type { FileStat } from '../../../filesystem/index.js'
import { ProgramError, unsupported } from '../system/errors.js'
import type { Process, Program } from '../system/process.js'
import { Regex } from '../system/regex.js'

const fileTests: Readonly<Record<string, (stats: FileStat, process: Process) => boolean>> = {
  '-a': () => true,
  '-e': () => true,
  '-f': stats => stats.isFile,
  '-d': stats => stats.isDirectory,
  '-s': stats => stats.size > 0,
  '-h': stats => stats.isSymbolicLink,
  '-L': stats => stats.isSymbolicLink,
  '-b': stats => stats.special === 'block device',
  '-c': stats => stats.special === 'character device',
  '-p': stats => stats.special === 'pipe',
  '-S': stats => stats.special === 'socket',
  '-u': stats => (stats.mode & 0o4000) !== 0,
  '-g': stats => (stats.mode & 0o2000) !== 0,
  '-k': stats => (stats.mode & 0o1000) !== 0,
  '-O': (stats, { host }) => stats.uid === (host.run.uid ?? 0),
  '-G': (stats, { host }) => stats.gid === (host.run.gid ?? 0)
}
const accessBits: Readonly<Record<string, number>> = { '-r': 4, '-w': 2, '-x': 1 }
const isUnary = (word = ''): boolean => /^-[abcdefghkLnNOGprsStuvwxzo]$/.test(word)
const isBinary = (word = ''): boolean => /^([=!]?=|[<>]|-(eq|ne|[lg][te]|nt|ot|ef))$/.test(word)

export async function testUnary(process: Process, operator: string, operand: string): Promise<boolean> {
  if (operator === '-n' || operator === '-z') return (operand === '') === (operator === '-z')
  if (operator === '-t') return process.files.get(Number(operand))?.terminal !== undefined
  const bits = getOwn(accessBits, operator)
  const fileTest = getOwn(fileTests, operator)
  if (bits === undefined && fileTest === undefined) throw unsupported(`the operator ${operator}`)
  const stats = await process.stat(operand, operator !== '-h' && operator !== '-L')
  return stats !== undefined && (fileTest?.(stats, process) ?? process.fs.canAccess(process.path(operand), bits ?? 0))
}

export async function testBinary(process: Process, left: string, operator: string, right: string): Promise<boolean> {
  if (!operator.startsWith('-')) return compare(left, operator, right)
  if (!/^-(nt|ot|ef)$/.test(operator)) return compare(integerOf(left), operator, integerOf(right))
  const [a, b] = [await process.stat(left), await process.stat(right)]
  if (operator === '-ef') return a !== undefined && a.identity === b?.identity
  return compare(a?.mtime.getTime() ?? -1, operator === '-nt' ? '>' : '<', b?.mtime.getTime() ?? -1)
}

function compare<T extends string | bigint | number>(left: T, operator: string, right: T): boolean {
  const trueOperators =
    left < right
      ? ['<', '<=', '!=', '-lt', '-le', '-ne']
      : left > right
        ? ['>', '>=', '!=', '-gt', '-ge', '-ne']
        : undefined
  return (trueOperators ?? ['=', '==', '<=', '>=', '-eq', '-le', '-ge']).includes(operator)
}

function integerOf(text: string): bigint {
  if (!/^\s*[-+]?\d{1,19}\s*$/.test(text)) throw new ProgramError(`${text}: integer expression expected`, 2)
  return BigInt(text)
}

/** `evaluateUnary` evaluates the unary operators, so that the shell's builtin can add its own. */
export async function test(
  process: Process,
  args: readonly string[],
  evaluateUnary = (operator: string, operand: string): Promise<boolean> => testUnary(process, operator, operand)
): Promise<number> {
  let at = 0
  const primary = async (): Promise<boolean> => {
    const word = args[at++]
    if (word === undefined) throw new ProgramError('argument expected', 2)
    if (isBinary(args[at]) && at + 1 < args.length)
      return testBinary(process, word, args[at++] as string, args[at++] as string)
    // POSIX resolves ambiguity by the number of arguments. The last argument is always a string, and so is the first of
    // three if the second is -a or -o.
    if (at === args.length || (args.length === 3 && at === 1 && /^-[ao]$/.test(args[1] as string))) return word !== ''
    if (word === '!') return !(await primary())
    if (word !== '(') return isUnary(word) ? evaluateUnary(word, args[at++] as string) : word !== ''
    const value = await chain('-o')
    if (args[at++] !== ')') throw new ProgramError("missing ')'", 2)
    return value
  }
  const chain = async (connective: '-o' | '-a'): Promise<boolean> => {
    const values: boolean[] = []
    for (at--; values.length === 0 || args[at] === connective;) {
      at++
      values.push(await (connective === '-o' ? chain('-a') : primary()))
    }
    return connective === '-o' ? values.includes(true) : !values.includes(false)
  }
  const value = args.length > 0 && (await chain('-o'))
  if (at < args.length) throw new ProgramError(`${args[at]}: unexpected operand`, 2)
  return value ? 0 : 1
}

const exprPrecedence = [['|'], ['&'], ['=', '==', '!=', '<', '<=', '>', '>='], ['+', '-'], ['*', '/', '%'], [':']]
const isInteger = (text: string): boolean => /^-?\d{1,400}$/.test(text)
const isNull = (text: string): boolean => /^(-?0+)?$/.test(text)

function applyOperator(left: string, operator: string, right: string): string {
  if (operator === '|') return isNull(left) ? right || '0' : left
  if (operator === '&') return isNull(left) || isNull(right) ? '0' : left
  if (operator === ':') {
    const regex = new Regex(right, 'basic', false, inner => `^(?:${inner})`)
    const match = regex.find(left)
    return regex.groupCount > 0 ? (match?.groups[1] ?? '') : String(match?.end ?? 0)
  }
  const areIntegers = isInteger(left) && isInteger(right)
  if (/[=<>]/.test(operator))
    return String(Number(areIntegers ? compare(BigInt(left), operator, BigInt(right)) : compare(left, operator, right)))
  if (!areIntegers) throw new ProgramError('non-integer argument', 2)
  const [a, b] = [BigInt(left), BigInt(right)]
  if (operator === '/' || operator === '%') {
    if (b === 0n) throw new ProgramError('division by zero', 2)
    return String(operator === '/' ? a / b : a % b)
  }
  return String(operator === '+' ? a + b : operator === '-' ? a - b : a * b)
}

const expr: Program = async (process, args) => {
  const remaining = args.toReversed()
  const primary = (): string => {
    const word = remaining.pop()
    if (word === undefined) throw new ProgramError('syntax error: missing argument', 2)
    if (word === '(') {
      const value = level(0)
      if (remaining.pop() !== ')') throw new ProgramError("syntax error: expecting ')'", 2)
      return value
    }
    if (remaining.length === 0 || exprPrecedence.flat().includes(remaining.at(-1) as string)) return word
    if (word === 'length') return String(primary().length)
    if (word === 'match') return applyOperator(primary(), ':', primary())
    if (word !== 'index' && word !== 'substr') return word
    const [text, second] = [primary(), primary()]
    if (word === 'index') return String([...text].findIndex(char => second.includes(char)) + 1)
    const length = Number(primary())
    return Number(second) >= 1 && length > 0 ? text.slice(Number(second) - 1, Number(second) - 1 + length) : ''
  }
  const level = (at: number): string => {
    const operand = (): string => (at + 1 < exprPrecedence.length ? level(at + 1) : primary())
    let value = operand()
    while (exprPrecedence[at]?.includes(remaining.at(-1) ?? ''))
      value = applyOperator(value, remaining.pop() as string, operand())
    return value
  }
  const value = level(0)
  if (remaining.length > 0) throw new ProgramError(`syntax error: unexpected argument '${remaining.at(-1)}'`, 2)
  await process.print(`${value}\n`)
  return Number(isNull(value))
}

export const testPrograms: Readonly<Record<string, Program>> = {
  expr,
  test,
  '[': (process, args) =>
    args.at(-1) === ']' ? test(process, args.slice(0, -1)) : Promise.reject(new ProgramError("missing ']'", 2))
}
