// A field set is a set of paths into an object, in the format of managedFields (fieldpath of
// sigs.k8s.io/structured-merge-diff).
//
// It is a tree of steps: `f:name` is a field, `k:{"name":"x"}` is a list item identified by its keys, and `v:"x"` is a
// value of a set. A step is a member of the set if its node is empty or contains `.`. Any other step only leads to
// members below it. Sets are immutable, and results share nodes with their inputs.

import type { FieldsV1 } from '../api-object.js'
import { parseJson } from '../json-errors.js'
import { readJson, writeJson } from '../json-with-big-integers.js'

export type FieldSet = FieldsV1

export const selfStep = '.'
/** The empty set also serves as the node of a member without children, which is the most common node. */
export const emptySet: FieldSet = Object.freeze({})
const depthMax = 128 // The maximum depth of a set that a client sends.

export function isEmptySet(set: FieldSet): boolean {
  if (set === emptySet) return true
  for (const _step in set) return false // This avoids `Object.keys`, because sets can be large.
  return true
}

const childOf = (set: FieldSet, step: string): FieldSet | undefined =>
  Object.hasOwn(set, step) ? set[step] : undefined

export const isMember = (node: FieldSet): boolean =>
  node === emptySet || Object.hasOwn(node, selfStep) || isEmptySet(node)

/** Returns the node for a step that is itself a member and has the given children. */
export const memberNode = (below: FieldSet): FieldSet => (isEmptySet(below) ? emptySet : { [selfStep]: {}, ...below })

/** Returns `a` itself if it already contains `b`, which happens when a manager rewrites the same fields. */
export const union = (a: FieldSet, b: FieldSet): FieldSet => (covers(a, b) ? a : isEmptySet(a) ? b : unionBelow(a, b))

function covers(a: FieldSet, b: FieldSet): boolean {
  for (const step in b) {
    if (step === selfStep) continue
    const node = childOf(a, step)
    const other = b[step] as FieldSet
    if (node === undefined || (isMember(other) && !isMember(node)) || !covers(node, other)) return false
  }
  return true
}

function unionBelow(a: FieldSet, b: FieldSet): FieldSet {
  const sum: FieldSet = {}
  for (const step in a) {
    if (step === selfStep) continue
    const node = a[step] as FieldSet
    const other = childOf(b, step)
    sum[step] = other === undefined ? node : nodeOf(isMember(node) || isMember(other), unionBelow(node, other))
  }
  for (const step in b) if (step !== selfStep && !Object.hasOwn(a, step)) sum[step] = b[step] as FieldSet
  return sum
}

/**
 * Returns the paths that are in `a` but not in `b`, or `a` itself if none is removed. The children of a removed path
 * are kept.
 */
export const difference = (a: FieldSet, b: FieldSet): FieldSet => (overlap(a, b) ? differenceBelow(a, b) : a)

function overlap(a: FieldSet, b: FieldSet): boolean {
  for (const step in b) {
    const node = step === selfStep ? undefined : childOf(a, step)
    const other = b[step] as FieldSet
    if (node !== undefined && ((isMember(node) && isMember(other)) || overlap(node, other))) return true
  }
  return false
}

function differenceBelow(a: FieldSet, b: FieldSet): FieldSet {
  const rest: FieldSet = {}
  for (const step in a) {
    if (step === selfStep) continue
    const node = a[step] as FieldSet
    const other = childOf(b, step)
    if (other === undefined) rest[step] = node
    else put(rest, step, isMember(node) && !isMember(other), differenceBelow(node, other))
  }
  return rest
}

export function intersection(a: FieldSet, b: FieldSet): FieldSet {
  const both: FieldSet = {}
  if (!overlap(a, b)) return both
  for (const [step, node] of Object.entries(a)) {
    const other = step === selfStep ? undefined : childOf(b, step)
    if (other !== undefined) put(both, step, isMember(node) && isMember(other), intersection(node, other))
  }
  return both
}

/** Removes the paths in `removed`, and everything below them, from the set. */
export function withoutSubtrees(set: FieldSet, removed: FieldSet): FieldSet {
  if (isEmptySet(removed) && !Object.hasOwn(set, selfStep)) return set
  const rest: FieldSet = {}
  for (const [step, node] of Object.entries(set)) {
    if (step === selfStep) continue
    const other = childOf(removed, step)
    if (other === undefined) rest[step] = node
    else if (!isMember(other)) put(rest, step, isMember(node), withoutSubtrees(node, other))
  }
  return rest
}

export function hasPath(set: FieldSet, path: readonly string[]): boolean {
  let node: FieldSet | undefined = set
  for (const step of path) {
    node = childOf(node, step)
    if (node === undefined) return false
  }
  return path.length > 0 && isMember(node)
}

function put(set: FieldSet, step: string, member: boolean, below: FieldSet): void {
  if (member || !isEmptySet(below)) set[step] = nodeOf(member, below)
}

const nodeOf = (member: boolean, below: FieldSet): FieldSet => (member ? memberNode(below) : below)

/** Returns the set with its steps in upstream's order: fields, keyed items, values, and then indexes. */
export function sortFieldSet(set: FieldSet): FieldSet {
  let result = set
  for (const step in set) {
    const node = set[step] as FieldSet
    const inner = isEmptySet(node) ? node : sortFieldSet(node)
    if (inner === node) continue
    if (result === set) result = { ...set }
    result[step] = inner
  }
  return withOrderedSteps(result)
}

/** Like `sortFieldSet`, but sorts only the first level. */
export function withOrderedSteps(set: FieldSet): FieldSet {
  const steps = Object.keys(set)
  // Parsed steps are cached, because sorting compares each step many times and parsing is the main cost.
  let values: Map<string, readonly unknown[]> | undefined
  const read = (step: string): readonly unknown[] => {
    values ??= new Map()
    return values.getOrInsertComputed(step, () => valuesOf(step))
  }
  if (steps.every((step, index) => index === 0 || byStep(steps[index - 1] as string, step, read) < 0)) return set
  const result: FieldSet = {}
  for (const step of steps.sort((a, b) => byStep(a, b, read))) result[step] = set[step] as FieldSet
  return result
}

function byStep(a: string, b: string, read: typeof valuesOf): number {
  if (a === selfStep || b === selfStep) return a === selfStep ? -1 : 1
  if (a[0] !== b[0]) return 'fkvi'.indexOf(a[0] as string) - 'fkvi'.indexOf(b[0] as string)
  if (a[0] === 'f') return a < b ? -1 : 1
  const valuesA = read(a)
  const valuesB = read(b)
  for (let at = 0; at < valuesA.length; at++) {
    const value = valuesA[at]
    const other = valuesB[at]
    if (value !== other)
      return (typeof value === 'number' && typeof other === 'number' ? value < other : String(value) < String(other))
        ? -1
        : 1
  }
  return 0
}

/** A fast path for a single string key without escapes, which covers nearly all steps. */
const plainKey = /^k:\{"\w+":"([^"\\]*)"\}$/

/**
 * Returns the values by which a step is sorted. Maps and lists, which occur only in entries that a client wrote, are
 * compared as text.
 */
function valuesOf(step: string): readonly unknown[] {
  const plain = plainKey.exec(step)
  if (plain !== null) return [plain[1]]
  const value = readJson(step.slice(2))
  return isKeys(value) ? Object.values(value).map(key => (isKeys(key) ? writeJson(key) : key)) : [value]
}

const isKeys = (value: unknown): value is object => typeof value === 'object' && value !== null

/** Formats the paths in upstream's syntax and order, such as `.spec.containers[name="c"].image`. */
export function pathTexts(set: FieldSet, prefix = ''): string[] {
  const steps = Object.entries(set)
    .filter(([step]) => step !== selfStep)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  return [
    ...steps.filter(([, node]) => isMember(node)).map(([step]) => prefix + stepText(step)),
    ...steps.flatMap(([step, node]) => pathTexts(node, prefix + stepText(step)))
  ]
}

export function stepText(step: string): string {
  const rest = step.slice(2)
  if (step.startsWith('f:')) return `.${rest}`
  if (step.startsWith('v:')) return `[=${rest}]`
  if (step.startsWith('i:')) return `[${rest}]`
  const keys = Object.entries(readJson(rest) as Record<string, unknown>)
  return `[${keys.map(([name, value]) => `${name}=${writeJson(value)}`).join(',')}]`
}

/**
 * Parses a set that a client sent and canonicalizes its steps. Returns undefined if it is invalid. As in upstream,
 * steps of an unknown type are dropped.
 */
export function readFieldSet(value: unknown, depth = 0): FieldSet | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || depth > depthMax) return undefined
  const set: FieldSet = {}
  for (const [step, node] of Object.entries(value)) {
    if (step === selfStep) continue
    if (step[1] !== ':') return undefined
    if (!'fvki'.includes(step[0] as string)) continue
    const canonicalStep = readStep(step)
    const below = readFieldSet(node, depth + 1)
    if (canonicalStep === undefined || below === undefined) return undefined
    set[canonicalStep] = nodeOf(isMember(node as FieldSet) || isEmptySet(below), below)
  }
  return set
}

function readStep(step: string): string | undefined {
  const rest = step.slice(2)
  if (step.startsWith('f:')) return step
  if (step.startsWith('i:')) return /^-?[0-9]{1,9}$/.test(rest) ? step : undefined
  let value: unknown
  try {
    value = parseJson(rest)
  } catch {
    return undefined
  }
  if (step.startsWith('v:')) return `v:${writeJson(value)}`
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  const keys = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))
  return `k:{${keys.map(([name, key]) => `${JSON.stringify(name)}:${writeJson(key)}`).join(',')}}`
}
