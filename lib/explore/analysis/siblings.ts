// Detects siblings: objects that one loop in an operator creates, such as a copy in each namespace. A bug in one affects them all.
//
// Merging two causes would hide one of them. So siblings must have the same kind and fields in the reference, and their names may differ
// only in what the user named: an object, a namespace or a list item. Objects that are not in the reference have no siblings.

import { isMap } from '../../kubernetes/object/index.js'
import { idOf } from './oracle.js'
import type { Reading } from './reading.js'
import { type Reference, readingOf } from './reference.js'

/** Maps a symptom id to a string that is the same for all siblings. */
export type Generalising = (id: string) => string

const known = new WeakMap<Reference, Generalising>()

export function generalOf(reference: Reference): Generalising {
  const [run] = reference.runs
  const general = known.get(reference) ?? (run === undefined ? id => id : generalIn(readingOf(reference, run)))
  known.set(reference, general)
  return general
}

function generalIn(reading: Reading): Generalising {
  const withoutOwner = withoutOwnerIn(reading)
  const lists = listsOfItems(reading)
  const items = [...lists.keys()].sort(longestFirst)
  /** Maps each object to a signature that its siblings share. The keys have the form `:kind:namespace/name:`, as in symptom ids. */
  const families = new Map<string, string>()
  for (const step of reading.run.steps)
    for (const [key, { fields }] of reading.state(step)) {
      const place = withoutOwner(idOf('', key))
      if (families.has(`${place}:`)) continue
      const [, kind = '', name = ''] = /^:([^:]*):(?:[^/]*\/)?(.*)$/.exec(place) ?? []
      const item = items.find(one => hasWord(name, one))
      const stem = item === undefined ? name : `-${name}`.replace(wordPattern(item), () => `<${lists.get(item)}>`)
      // Ignore owner references, whose paths contain the owner's name, and the status, which the creating loop does not set.
      const paths = [...fields.keys()].filter(path => !/^\.(status|metadata\.ownerReferences)\b/.test(path))
      families.set(`${place}:`, `${kind} ${stem} ${paths}`)
    }
  const numbers = new Map([...families.values()].map((family, at) => [family, at]))
  return given => {
    const id = withoutOwner(given)
    const parts = id.split(':')
    // A name may itself contain colons, so use the longest prefix that identifies a known object.
    for (let end = parts.length; end > 2; end--) {
      const family = families.get(`:${parts.slice(1, end).join(':')}:`)
      if (family !== undefined) return [parts[0], `#${numbers.get(family)}`, ...parts.slice(end)].join(':')
    }
    return id
  }
}

/** Returns a function that replaces the names of the user's custom objects with `?`, because children are named after their owners. */
function withoutOwnerIn({ lives }: Reading): Generalising {
  const own = [...lives.values()].filter(({ isCustom, creation }) => isCustom && creation === undefined)
  const patterns = own
    .map(({ key }) => idOf('', key).replace(/.*[:/]/, ''))
    .sort(longestFirst)
    .map(wordPattern)
  const within = (text: string): string => patterns.map(pattern => text.replace(pattern, '?')).find(one => one !== text) ?? text
  // Mask the namespace and the name separately, because a namespace may have the same name as an object in it.
  return id =>
    id
      .split(/(?=\/)/)
      .map(within)
      .join('')
}

/**
 * Maps each list item in the user's custom objects to the path of its list, and each namespace that the user created to
 * `Namespace`.
 */
function listsOfItems(reading: Reading): Map<string, string> {
  const lists = new Map<string, string>()
  const add = (item: unknown, list: string): void => {
    const word = typeof item === 'string' && itemPattern.test(item) ? idOf('', item).slice(1) : undefined
    if (word !== undefined && !lists.has(word)) lists.set(word, list)
  }
  const walk = (value: unknown, path: string): void => {
    if (isMap(value)) for (const [name, one] of Object.entries(value)) walk(one, `${path}.${name}`)
    for (const item of Array.isArray(value) ? value : []) {
      add(isMap(item) ? item.name : item, path)
      walk(item, path)
    }
  }
  for (const { object } of reading.run.steps.flatMap(({ changes }) => changes)) {
    const life = reading.lifeOf(object)
    if (life === undefined || life.creation !== undefined) continue
    if (life.kind === 'Namespace') add(object.metadata.name, life.kind)
    else if (life.isCustom) walk({ ...object, metadata: undefined, status: undefined }, life.kind)
  }
  return lists
}

/** Matches strings that can be part of an object name. */
const itemPattern = /^[a-z0-9][a-z0-9.-]{0,62}$/

const wordPattern = (word: string): RegExp => new RegExp(`(?<=[:/-])${word.replace(/[.*]/g, '\\$&')}(?![a-z0-9])`)
const hasWord = (name: string, word: string): boolean => name.includes(word) && wordPattern(word).test(`-${name}`)
const longestFirst = (a: string, b: string): number => b.length - a.length
