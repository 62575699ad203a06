// The registry of all functions that a CEL expression may call (apiserver, pkg/cel/environment/base.go).

import type { Gates } from '../../gates/index.js'
import { addresses } from './addresses.js'
import { authorization } from './authorization.js'
import { collections } from './collections.js'
import { conversions } from './conversions.js'
import { formats } from './formats.js'
import { lists } from './lists.js'
import { operators } from './operators.js'
import { optionals } from './optionals.js'
import { patches } from './patches.js'
import { patterns } from './patterns.js'
import { quantities } from './quantities.js'
import { type Library, type Overload, parseSignature } from './signature.js'
import { strings } from './strings.js'
import { times } from './times.js'
import { urls } from './urls.js'
import { versions } from './versions.js'

const libraries: readonly Library[] = [
  operators,
  conversions,
  strings,
  times,
  collections,
  lists,
  optionals,
  patterns,
  urls,
  quantities,
  addresses,
  formats,
  authorization,
  versions,
  patches
]

const known = new Map<string, readonly Overload[]>()

/** Returns undefined if no function has this name, or if the feature gates do not allow it in new expressions. */
export function functionsOf(name: string, gates?: Gates): readonly Overload[] | undefined {
  if (gates?.has('CELListFunctions') === false && Object.hasOwn(lists, name)) return undefined
  const before = known.get(name)
  if (before !== undefined) return before
  const found = libraries.flatMap(library => (Object.hasOwn(library, name) ? Object.entries(library[name] ?? {}) : []))
  if (found.length === 0) return undefined
  const overloads = found.map(([signature, run]) => parseSignature(signature, run))
  known.set(name, overloads)
  return overloads
}

export type { Overload } from './signature.js'
export { typeNames } from './signature.js'
