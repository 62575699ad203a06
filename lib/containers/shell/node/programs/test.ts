// Implements test(1) and expr(1), which evaluate expressions on files, strings and numbers.

import { getOwn } from '../../../../runtime/std/index.js'
import type { FileStat } from '../../../filesystem/index.js'
import { Failure, unsupported } from '../system/failures.js'
import type { Process, Program } from '../system/process.js'
import { Regex } from '../system/regex.js'

const ofFiles: Readonly<Record<string, (found: FileStat, process: Process) => boolean>> = {
  '-a': () => true,
  '-e': () => true,
  '-f': found => found.isFile,
  '-d': found => found.isDirectory,
  '-s': found => found.size > 0,
  '-h': found => found.isSymbolicLink,
  '-L': found => found.isSymbolicLink,
  '-b': found => found.special === 'block device',
  '-c': found => found.special === 'character device',
  '-p': found => found.special === 'pipe',
  '-S': found => found.special === 'socket',
  '-u': found => (found.mode & 0o4000) !== 0,
  '-g': found => (found.mode & 0o2000) !== 0,
  '-k': found => (found.mode & 0o1000) !== 0,
  '-O': (found, { host }) => found.uid === (host.run.uid ?? 0),
  '-G': (found, { host }) => found.gid === (host.run.gid ?? 0)
}
const accessBits: Readonly<Record<string, number>> = { '-r': 4, '-w': 2, '-x': 1 }
const isUnary = (word = ''): boolean => /^-[abcdefghkLnNOGprsStuvwxzo]$/.test(word)
const isBinary = (word = ''): boolean => /^([=!]?=|[<>]|-(eq|ne|[lg][te]|nt|ot|ef))$/.test(word)

export async function askUnary(process: Process, operator: string, operand: string): Promise<boolean> {
  if (operator === '-n' || operator === '-z') return (operand === '') === (operator === '-z')
  if (operator === '-t') return process.files.get(Number(operand))?.terminal !== undefined
  const bits = getOwn(accessBits, operator)
  const question = getOwn(ofFiles, operator)
  if (bits === undefined && question === undefined) throw unsupported(`the operator ${operator}`)
  const found = await process.stat(operand, operator !== '-h' && operator !== '-L')
  return found !== undefined && (question?.(found, process) ?? process.fs.allows(process.path(operand), bits ?? 0))
}

export async function askBinary(process: Process, left: string, operator: string, right: string): Promise<boolean> {
  if (!operator.startsWith('-')) return compare(left, operator, right)
  if (!/^-(nt|ot|ef)$/.test(operator)) return compare(integerOf(left), operator, integerOf(right))
  const [one, other] = [await process.stat(left), await process.stat(right)]
  if (operator === '-ef') return one !== undefined && one.identity === other?.identity
  return compare(one?.mtime.getTime() ?? -1, operator === '-nt' ? '>' : '<', other?.mtime.getTime() ?? -1)
}

function compare<T extends string | bigint | number>(left: T, operator: string, right: T): boolean {
  const holds = left < right ? ['<', '<=', '!=', '-lt', '-le', '-ne'] : left > right ? ['>', '>=', '!=', '-gt', '-ge', '-ne'] : undefined
  return (holds ?? ['=', '==', '<=', '>=', '-eq', '-le', '-ge']).includes(operator)
}

function integerOf(text: string): bigint {
  if (!/^\s*[-+]?\d{1,19}\s*$/.test(text)) throw new Failure(`${text}: integer expression expected`, 2)
  return BigInt(text)
}

/** `ask` evaluates the unary operators, so that the shell's builtin can add its own. */
export async function test(
  process: Process,
  args: readonly string[],
  ask = (operator: string, operand: string): Promise<boolean> => askUnary(process, operator, operand)
): Promise<number> {
  let at = 0
  const primary = async (): Promise<boolean> => {
    const word = args[at++]
    if (word === undefined) throw new Failure('argument expected', 2)
    if (isBinary(args[at]) && at + 1 < args.length) return askBinary(process, word, args[at++] as string, args[at++] as string)
    // POSIX resolves ambiguity by the number of arguments. The last argument is always a string, and so is the first of
    // three if the second is -a or -o.
    if (at === args.length || (args.length === 3 && at === 1 && /^-[ao]$/.test(args[1] as string))) return word !== ''
    if (word === '!') return !(await primary())
    if (word !== '(') return isUnary(word) ? ask(word, args[at++] as string) : word !== ''
    const value = await joined('-o')
    if (args[at++] !== ')') throw new Failure("missing ')'", 2)
    return value
  }
  const joined = async (by: '-o' | '-a'): Promise<boolean> => {
    const values: boolean[] = []
    for (at--; values.length === 0 || args[at] === by; ) {
      at++
      values.push(await (by === '-o' ? joined('-a') : primary()))
    }
    return by === '-o' ? values.includes(true) : !values.includes(false)
  }
  const value = args.length > 0 && (await joined('-o'))
  if (at < args.length) throw new Failure(`${args[at]}: unexpected operand`, 2)
  return value ? 0 : 1
}

const exprLevels = [['|'], ['&'], ['=', '==', '!=', '<', '<=', '>', '>='], ['+', '-'], ['*', '/', '%'], [':']]
const isInteger = (text: string): boolean => /^-?\d{1,400}$/.test(text)
const isNull = (text: string): boolean => /^(-?0+)?$/.test(text)

function operate(left: string, operator: string, right: string): string {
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
  if (!areIntegers) throw new Failure('non-integer argument', 2)
  const [one, other] = [BigInt(left), BigInt(right)]
  if (operator === '/' || operator === '%') {
    if (other === 0n) throw new Failure('division by zero', 2)
    return String(operator === '/' ? one / other : one % other)
  }
  return String(operator === '+' ? one + other : operator === '-' ? one - other : one * other)
}

const expr: Program = async (process, args) => {
  const left = args.toReversed()
  const primary = (): string => {
    const word = left.pop()
    if (word === undefined) throw new Failure('syntax error: missing argument', 2)
    if (word === '(') {
      const value = level(0)
      if (left.pop() !== ')') throw new Failure("syntax error: expecting ')'", 2)
      return value
    }
    if (left.length === 0 || exprLevels.flat().includes(left.at(-1) as string)) return word
    if (word === 'length') return String(primary().length)
    if (word === 'match') return operate(primary(), ':', primary())
    if (word !== 'index' && word !== 'substr') return word
    const [text, second] = [primary(), primary()]
    if (word === 'index') return String([...text].findIndex(char => second.includes(char)) + 1)
    const length = Number(primary())
    return Number(second) >= 1 && length > 0 ? text.slice(Number(second) - 1, Number(second) - 1 + length) : ''
  }
  const level = (at: number): string => {
    const operand = (): string => (at + 1 < exprLevels.length ? level(at + 1) : primary())
    let value = operand()
    while (exprLevels[at]?.includes(left.at(-1) ?? '')) value = operate(value, left.pop() as string, operand())
    return value
  }
  const value = level(0)
  if (left.length > 0) throw new Failure(`syntax error: unexpected argument '${left.at(-1)}'`, 2)
  await process.print(`${value}\n`)
  return Number(isNull(value))
}

export const testPrograms: Readonly<Record<string, Program>> = {
  expr,
  test,
  '[': (process, args) => (args.at(-1) === ']' ? test(process, args.slice(0, -1)) : Promise.reject(new Failure("missing ']'", 2)))
}
