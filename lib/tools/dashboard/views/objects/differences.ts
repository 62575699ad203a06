// Lists the differences between two versions of an object, such as `spec.replicas 3 → 5`.
//
// List entries are matched by their merge key, as in Kubernetes. Fields that change with every heartbeat are ignored.

import { isMap } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'

export interface Difference {
  readonly path: string
  /** The old value, or '' if the field was added. */
  readonly before: string
  /** The new value, or '' if the field was removed. */
  readonly after: string
}

type Fields = Readonly<Record<string, unknown>>

const mergeKeys = ['type', 'name', 'uid', 'ip', 'key', 'containerPort', 'port']
const ignoredFields = new Set([
  'resourceVersion',
  'managedFields',
  'lastHeartbeatTime',
  'lastProbeTime',
  'lastTransitionTime',
  'lastUpdateTime'
])
const valueLengthMax = 80
const depthMax = 12

export function diffObjects(before: unknown, after: unknown): Difference[] {
  const found: Difference[] = []
  compare('', before, after, found, 0)
  return found
}

function compare(path: string, before: unknown, after: unknown, found: Difference[], depth: number): void {
  if (before === after) return
  if (depth < depthMax) {
    if (isMap(before) && isMap(after)) return compareFields(path, before, after, found, depth)
    if (Array.isArray(before) && Array.isArray(after)) {
      const name = findMergeKey([...before, ...after])
      if (name !== undefined) return compareEntries(path, name, before, after, found, depth)
      // Entries without a merge key, such as endpoints, are compared by position.
      if (before.length === after.length && [...before, ...after].every(isMap))
        return before.forEach((entry, index) => {
          compare(`${path}[${index}]`, entry, after[index], found, depth + 1)
        })
    }
  }
  const oldText = formatValue(before)
  const newText = formatValue(after)
  if (oldText !== newText) found.push({ path, before: excerptOf(oldText, newText), after: excerptOf(newText, oldText) })
}

/** Shortens a long text to a part in which it differs from the other. */
function excerptOf(text: string, other: string): string {
  let common = 0
  while (common < text.length && text[common] === other[common]) common++
  const rest = common < valueLengthMax - 1 ? text : `…${text.slice(common - valueLengthMax / 2)}`
  return rest.length > valueLengthMax ? `${rest.slice(0, valueLengthMax - 1)}…` : rest
}

function compareFields(path: string, before: Fields, after: Fields, found: Difference[], depth: number): void {
  const isCondition = path.includes('conditions[')
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)])) {
    // Skip a condition's message if its reason also changed, because the reason is shorter.
    if (isCondition && name === 'message' && before.reason !== after.reason) continue
    if (!ignoredFields.has(name))
      compare(path === '' ? name : `${path}.${name}`, getOwn(before, name), getOwn(after, name), found, depth + 1)
  }
}

/** Returns the first known merge key that all entries have. */
function findMergeKey(entries: readonly unknown[]): string | undefined {
  if (entries.length === 0 || !entries.every(isMap)) return undefined
  return mergeKeys.find(name =>
    entries.every(entry => typeof (entry as Fields)[name] === 'string' || typeof (entry as Fields)[name] === 'number')
  )
}

function compareEntries(
  path: string,
  name: string,
  before: readonly unknown[],
  after: readonly unknown[],
  found: Difference[],
  depth: number
): void {
  const byName = (entries: readonly unknown[]): Map<string, unknown> =>
    new Map(entries.map(entry => [String((entry as Fields)[name]), entry]))
  const oldEntries = byName(before)
  const newEntries = byName(after)
  for (const key of new Set([...oldEntries.keys(), ...newEntries.keys()]))
    compare(`${path}[${key}]`, oldEntries.get(key), newEntries.get(key), found, depth + 1)
}

/** A condition is shown as its status and reason. */
function formatValue(value: unknown): string {
  if (value === undefined || value === null) return ''
  if (isMap(value) && typeof value.status === 'string') return [value.status, value.reason].filter(Boolean).join(', ')
  if (typeof value === 'string') return value
  return JSON.stringify(value, (name, fieldValue) => (ignoredFields.has(name) ? undefined : fieldValue))
}
