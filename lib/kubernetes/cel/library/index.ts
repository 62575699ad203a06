// The registry of all functions that a CEL expression may call (apiserver, pkg/cel/environment/base.go).

import type { Gates } from '../../feature-gates/index.js'
import { authorizationLibrary } from './authorization.js'
import { conversionsLibrary } from './conversions.js'
import { type FunctionLibrary, type Overload, parseSignature } from './function-signature-parser.js'
import { ipCidrLibrary } from './ip-cidr.js'
import { jsonPatchLibrary } from './json-patch.js'
import { namedFormatsLibrary } from './named-formats.js'
import { operatorsLibrary } from './operators.js'
import { optionalsLibrary } from './optionals.js'
import { quantitiesLibrary } from './quantities.js'
import { regexLibrary } from './regex.js'
import { semverLibrary } from './semver.js'
import { collectionsLibrary } from './size-sets-and-kubernetes-lists.js'
import { listsLibrary } from './sort-slice-and-flatten-lists.js'
import { stringsLibrary } from './strings.js'
import { timeLibrary } from './time-accessors.js'
import { urlLibrary } from './urls.js'

const libraries: readonly FunctionLibrary[] = [
  operatorsLibrary,
  conversionsLibrary,
  stringsLibrary,
  timeLibrary,
  collectionsLibrary,
  listsLibrary,
  optionalsLibrary,
  regexLibrary,
  urlLibrary,
  quantitiesLibrary,
  ipCidrLibrary,
  namedFormatsLibrary,
  authorizationLibrary,
  semverLibrary,
  jsonPatchLibrary
]

const overloadCache = new Map<string, readonly Overload[]>()

/** Returns undefined if no function has this name, or if the feature gates do not allow it in new expressions. */
export function findOverloads(name: string, gates?: Gates): readonly Overload[] | undefined {
  if (gates?.has('CELListFunctions') === false && Object.hasOwn(listsLibrary, name)) return undefined
  const cached = overloadCache.get(name)
  if (cached !== undefined) return cached
  const found = libraries.flatMap(library => (Object.hasOwn(library, name) ? Object.entries(library[name] ?? {}) : []))
  if (found.length === 0) return undefined
  const overloads = found.map(([signature, run]) => parseSignature(signature, run))
  overloadCache.set(name, overloads)
  return overloads
}

export type { Overload } from './function-signature-parser.js'
export { typesByName } from './function-signature-parser.js'
