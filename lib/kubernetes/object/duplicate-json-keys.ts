// Finds keys that occur twice in the same object of a JSON text, which cannot be detected after parsing.
//
// The text must be valid JSON, so parse it first. The search makes one pass without recursion, and reports paths like
// upstream's strict decoder, such as `spec.containers[0].image`. As in upstream, it does not look inside the unknown
// fields of a built-in kind.

import { endOfJsonString } from '../../runtime/std/index.js'
import { pathText } from './field-errors.js'

const duplicatesMax = 100
/**
 * The total number of path segments that may be formatted. When this budget runs out, the search returns what it has
 * found.
 */
const stepsMax = 1_000_000
/** This many characters of a path count as one segment against the budget. */
const stepCharacters = 32
const [space, quoteMark, backslash] = [0x20, 0x22, 0x5c]

/**
 * Returns false if the text has no more keys than the `value` parsed from it, which rules out duplicates. Counting is
 * faster than searching.
 */
export const mayHaveDuplicates = (text: string, value: unknown): boolean => keyCountUpperBound(text) > countKeys(value)

/**
 * Counts the colons that follow a closing quote or white space. Every key has one, but a few string values may as well.
 */
function keyCountUpperBound(text: string): number {
  let count = 0
  for (let at = text.indexOf(':'); at >= 0; at = text.indexOf(':', at + 1)) {
    const before = text.charCodeAt(at - 1)
    const isEscaped = text.charCodeAt(at - 2) === backslash && text.charCodeAt(at - 3) !== backslash
    if (before <= space || (before === quoteMark && !isEscaped)) count++
  }
  return count
}

function countKeys(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0
  let count = 0
  if (Array.isArray(value)) for (let index = 0; index < value.length; index++) count += countKeys(value[index])
  else for (const name in value) count += 1 + countKeys((value as Record<string, unknown>)[name])
  return count
}

/** Returns the distinct paths of up to `duplicatesMax` duplicate keys, in the order of the second occurrences. */
export const findDuplicateFields = (text: string): string[] => {
  const found: string[] = []
  visitNames(text, (path, isDuplicate) => {
    const fieldPath = isDuplicate && found.length < duplicatesMax ? path() : undefined
    if (fieldPath !== undefined && !found.includes(fieldPath)) found.push(fieldPath)
  })
  return found
}

/**
 * Returns the `unknown` paths and the duplicate keys in the order in which Go's strict decoder would encounter them.
 */
export function strictErrorsInOrder(
  text: string,
  unknown: readonly string[]
): readonly { readonly path: string; readonly isUnknown: boolean }[] {
  const remaining = new Set(unknown)
  const isSkipped = (fieldPath: string): boolean =>
    unknown.some(path => fieldPath.startsWith(path) && /^[.[]?$/.test(fieldPath.charAt(path.length)))
  const found = new Map<string, { readonly path: string; readonly isUnknown: boolean }>()
  visitNames(text, (path, isDuplicate) => {
    if (!isDuplicate && remaining.size === 0) return
    const fieldPath = path()
    if (remaining.delete(fieldPath)) found.set(`unknown ${fieldPath}`, { path: fieldPath, isUnknown: true })
    else if (isDuplicate && found.size < duplicatesMax && !isSkipped(fieldPath))
      found.set(fieldPath, { path: fieldPath, isUnknown: false })
  })
  return [...found.values(), ...[...remaining].map(path => ({ path, isUnknown: true }))]
}

function visitNames(text: string, visit: (path: () => string, isDuplicate: boolean) => void): void {
  const stack: Level[] = []
  let expectsName = false
  let stepsLeft = stepsMax
  const path = (): string => {
    const found = pathText(stack.map(({ names, name, index }) => (names ? name : index)))
    stepsLeft -= stack.length + found.length / stepCharacters
    return found
  }
  for (let at = 0; at < text.length && stepsLeft > 0; at++) {
    const level = stack.at(-1)
    switch (text.charCodeAt(at)) {
      case 0x7b: // {
        stack.push({ names: new Set(), name: '', index: -1 })
        expectsName = true
        break
      case 0x5b: // [
        stack.push({ names: undefined, name: '', index: 0 })
        expectsName = false
        break
      case 0x7d: // }
      case 0x5d: // ]
        stack.pop()
        expectsName = false
        break
      case 0x2c: // ,
        if (level?.names) expectsName = true
        else if (level) level.index++
        break
      case quoteMark: {
        const end = endOfJsonString(text, at)
        if (expectsName && level?.names) {
          level.name = readName(text, at, end)
          visit(path, level.names.has(level.name))
          level.names.add(level.name)
          expectsName = false
        }
        at = end
      }
    }
  }
}

interface Level {
  /** The keys seen so far in an object. Undefined for a list. */
  readonly names: Set<string> | undefined
  name: string
  index: number
}

function readName(text: string, start: number, end: number): string {
  const raw = text.slice(start + 1, end)
  return raw.includes('\\') ? JSON.parse(text.slice(start, end + 1)) : raw
}
