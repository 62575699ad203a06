// Sets the field that a path of `vary` names, such as `steps[1].fault.for` or `deployment/web.spec.replicas`.
//
// A key may contain dots, as those of annotations do. So each step takes the longest key that the map has.

import { isMap } from '../../kubernetes/object/index.js'
import { getOwn, setOwn } from '../../runtime/std/index.js'

/** Whether `path` names `head` or something within it. */
export const startsWithField = (path: string, head: string): boolean =>
  path.startsWith(head) && ['', '.', '['].includes(path.charAt(head.length))

/** The keys and indexes that lead to a field. Every spelling of a path gives the same ones. */
export type FieldKeys = readonly string[]

/** Whether the two are the same field, or one contains the other. */
export const overlap = (a: FieldKeys, b: FieldKeys): boolean =>
  a.slice(0, b.length).every((key, index) => key === b[index])

/**
 * Returns the field's keys, or the reason if the path matches nothing. With `mayAdd`, its last key can be new, for the
 * caller to validate.
 */
export function setField(root: object, path: string, value: unknown, mayAdd: boolean): FieldKeys | string {
  const keys: string[] = []
  let parent: unknown = root
  for (let rest = path; ;) {
    const known = path.slice(0, path.length - rest.length).replace(/\.$/, '') || 'it'
    const step = Array.isArray(parent) ? findIndex(parent, rest) : findKey(parent, rest, mayAdd)
    if (step === undefined) return `${known} has no ${/^\[.*?\]|^[^.[]*/.exec(rest)?.[0] || 'such field'}`
    keys.push(step.key)
    rest = rest.slice(step.length).replace(/^\./, '')
    const container = parent as Record<string, unknown>
    if (rest === '') {
      setOwn(container, step.key, value)
      return keys
    }
    parent = getOwn(container, step.key)
  }
}

/** Returns the keys of each map within `value` that passes the test. It does not look inside those maps. */
export function findMaps(value: unknown, isWanted: (map: Record<string, unknown>) => boolean): FieldKeys[] {
  if (isMap(value) && isWanted(value)) return [[]]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, child]) => findMaps(child, isWanted).map(keys => [key, ...keys]))
}

interface PathStep {
  readonly key: string
  /** How many characters of the path it takes. */
  readonly length: number
}

/** An item is chosen by its index or by its `name`. */
function findIndex(list: readonly unknown[], path: string): PathStep | undefined {
  const [text = '', label] = /^\[(.+?)\]/.exec(path) ?? []
  if (label === undefined) return undefined
  const index = /^\d+$/.test(label) ? Number(label) : list.findIndex(item => isMap(item) && item.name === label)
  return index >= 0 && index < list.length ? { key: String(index), length: text.length } : undefined
}

function findKey(map: unknown, path: string, mayAdd: boolean): PathStep | undefined {
  if (!isMap(map)) return undefined
  const [key = mayAdd && /^[^.[]+$/.test(path) ? path : undefined] = Object.keys(map)
    .filter(candidate => startsWithField(path, candidate))
    .sort((a, b) => b.length - a.length)
  return key === undefined ? undefined : { key, length: key.length }
}
