// Detects siblings: objects that one loop in an operator creates, such as a copy in each namespace. A bug in one
// affects them all.
//
// Merging two causes would hide one of them. So siblings must have the same kind and fields in the reference, and their
// names may differ only in what the user named: an object, a namespace or a list item. Objects that are not in the
// reference have no siblings.

import { isMap } from '../../../kubernetes/object/index.js'
import { memoizeByObject } from '../../../runtime/std/index.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import type { NormalizedRun } from './normalized-run.js'
import { symptomId } from './oracle.js'

/** Maps a symptom id to a string that is the same for all siblings. */
export type IdGeneralizer = (id: string) => string

export const idGeneralizerFor = memoizeByObject((reference: Reference): IdGeneralizer => {
  const [run] = reference.runs
  return run === undefined ? id => id : createGeneralizer(normalizeRun(reference, run))
})

function createGeneralizer(normalized: NormalizedRun): IdGeneralizer {
  const maskOwnerName = createOwnerNameMasker(normalized)
  const lists = collectUserListItems(normalized)
  const items = [...lists.keys()].sort(longestFirst)
  /**
   * Maps each object to a signature that its siblings share. The keys have the form `:kind:namespace/name:`, as in
   * symptom ids.
   */
  const families = new Map<string, string>()
  for (const step of normalized.run.steps)
    for (const [key, { fields }] of normalized.state(step)) {
      const objectId = maskOwnerName(symptomId('', key))
      if (families.has(`${objectId}:`)) continue
      const [, kind = '', name = ''] = /^:([^:]*):(?:[^/]*\/)?(.*)$/.exec(objectId) ?? []
      const item = items.find(candidate => hasWord(name, candidate))
      const stem = item === undefined ? name : `-${name}`.replace(wordPattern(item), () => `<${lists.get(item)}>`)
      // Ignore owner references, whose paths contain the owner's name, and the status, which the creating loop does not
      // set.
      const paths = [...fields.keys()].filter(path => !/^\.(status|metadata\.ownerReferences)\b/.test(path))
      families.set(`${objectId}:`, `${kind} ${stem} ${paths}`)
    }
  const familyIndexes = new Map(families.values().map((family, index) => [family, index]))
  return originalId => {
    const id = maskOwnerName(originalId)
    const parts = id.split(':')
    // A name may itself contain colons, so use the longest prefix that identifies a known object.
    for (let end = parts.length; end > 2; end--) {
      const family = families.get(`:${parts.slice(1, end).join(':')}:`)
      if (family !== undefined) return [parts[0], `#${familyIndexes.get(family)}`, ...parts.slice(end)].join(':')
    }
    return id
  }
}

/**
 * Returns a function that replaces the names of the user's custom objects with `?`, because children are named after
 * their owners.
 */
function createOwnerNameMasker({ lifetimes }: NormalizedRun): IdGeneralizer {
  const userObjects = [...lifetimes.values()].filter(({ isCustom, creation }) => isCustom && creation === undefined)
  const patterns = userObjects
    .map(({ key }) => symptomId('', key).replace(/.*[:/]/, ''))
    .sort(longestFirst)
    .map(wordPattern)
  const maskSegment = (text: string): string =>
    patterns.map(pattern => text.replace(pattern, '?')).find(candidate => candidate !== text) ?? text
  // Mask the namespace and the name separately, because a namespace may have the same name as an object in it.
  return id =>
    id
      .split(/(?=\/)/)
      .map(maskSegment)
      .join('')
}

/**
 * Maps each list item in the user's custom objects to the path of its list, and each namespace that the user created to
 * `Namespace`.
 */
function collectUserListItems(normalized: NormalizedRun): Map<string, string> {
  const lists = new Map<string, string>()
  const add = (item: unknown, list: string): void => {
    const word = typeof item === 'string' && itemPattern.test(item) ? symptomId('', item).slice(1) : undefined
    if (word !== undefined && !lists.has(word)) lists.set(word, list)
  }
  const walk = (value: unknown, path: string): void => {
    if (isMap(value)) for (const [name, child] of Object.entries(value)) walk(child, `${path}.${name}`)
    for (const item of Array.isArray(value) ? value : []) {
      add(isMap(item) ? item.name : item, path)
      walk(item, path)
    }
  }
  for (const { object } of normalized.run.steps.flatMap(({ changes }) => changes)) {
    const lifetime = normalized.lifetimeOf(object)
    if (lifetime === undefined || lifetime.creation !== undefined) continue
    if (lifetime.kind === 'Namespace') add(object.metadata.name, lifetime.kind)
    else if (lifetime.isCustom) walk({ ...object, metadata: undefined, status: undefined }, lifetime.kind)
  }
  return lists
}

/** Matches strings that can be part of an object name. */
const itemPattern = /^[a-z0-9][a-z0-9.-]{0,62}$/

const wordPattern = (word: string): RegExp => new RegExp(`(?<=[:/-])${RegExp.escape(word)}(?![a-z0-9])`)
const hasWord = (name: string, word: string): boolean => name.includes(word) && wordPattern(word).test(`-${name}`)
const longestFirst = (a: string, b: string): number => b.length - a.length
