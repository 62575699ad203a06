// Describes how an actor's published facts have changed. A long value is reduced to the part that changed.

import { getOwn } from '../../../../runtime/std/index.js'
import type { ActorRecord } from '../../../../runtime/trace/index.js'

export interface FactChange {
  /** The fact, or a part of it, such as `log[3]` or `match.n2`. */
  readonly name: string
  /** Undefined if the value did not exist. */
  readonly before: string | undefined
  readonly after: string | undefined
}

type Facts = ActorRecord['facts']
type Fields = Readonly<Record<string, unknown>>

const wholeLengthMax = 24
const valueLengthMax = 60
const contextLength = 8
const depthMax = 3

export function factChanges(before: Facts, after: Facts): FactChange[] {
  return namesIn(before, after).flatMap(name => {
    const [old, now] = [getOwn(before, name), getOwn(after, name)]
    return old === now ? [] : changesOf(name, parseFact(old), parseFact(now), depthMax)
  })
}

const namesIn = (before: Fields, after: Fields): string[] => [
  ...new Set([...Object.keys(after), ...Object.keys(before)])
]

/** Arrays and objects are recorded as JSON. */
function parseFact(value: unknown): unknown {
  if (typeof value !== 'string' || !/^[[{]/.test(value)) return value
  try {
    return JSON.parse(value)
  } catch {
    return value
  }
}

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value !== '' ? value : JSON.stringify(value)

const truncate = (text: string | undefined): string | undefined =>
  text !== undefined && text.length > valueLengthMax ? `${text.slice(0, valueLengthMax - 1)}…` : text

function changesOf(name: string, before: unknown, after: unknown, depth: number): FactChange[] {
  if (JSON.stringify(before) === JSON.stringify(after)) return []
  const [old, now] = [textOf(before), textOf(after)]
  if (old === undefined || now === undefined || Math.max(old.length, now.length) <= wholeLengthMax)
    return [{ name, before: truncate(old), after: truncate(now) }]
  if (depth > 0 && isFields(before) && isFields(after))
    return namesIn(before, after).flatMap(key =>
      changesOf(`${name}.${key}`, getOwn(before, key), getOwn(after, key), depth - 1)
    )
  return [Array.isArray(before) && Array.isArray(after) ? itemsChange(name, before, after) : textChange(name, old, now)]
}

/** Returns the lengths of the common start and of the common end, which do not overlap. */
function commonEnds(a: ArrayLike<unknown>, b: ArrayLike<unknown>): readonly [number, number] {
  const shorter = Math.min(a.length, b.length)
  let [start, end] = [0, 0]
  while (start < shorter && a[start] === b[start]) start++
  while (start + end < shorter && a[a.length - 1 - end] === b[b.length - 1 - end]) end++
  return [start, end]
}

function itemsChange(name: string, before: readonly unknown[], after: readonly unknown[]): FactChange {
  const [old, now] = [before.map(item => JSON.stringify(item)), after.map(item => JSON.stringify(item))]
  const [start, end] = commonEnds(old, now)
  const last = Math.max(old.length, now.length) - end - 1
  const changedPart = (items: readonly string[]): string | undefined =>
    truncate(items.slice(start, items.length - end).join(', ') || undefined)
  return {
    name: `${name}[${last > start ? `${start}…${last}` : start}]`,
    before: changedPart(old),
    after: changedPart(now)
  }
}

function textChange(name: string, before: string, after: string): FactChange {
  const [start = 0, end = 0] = commonEnds(before, after).map(length => Math.max(0, length - contextLength))
  const changedPart = (text: string): string | undefined =>
    truncate(`${start > 0 ? '…' : ''}${text.slice(start, text.length - end)}${end > 0 ? '…' : ''}`)
  return { name, before: changedPart(before), after: changedPart(after) }
}
