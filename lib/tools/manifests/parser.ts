// Turns YAML or JSON into manifests, as kubectl does. Every error names its cause, and its file and line where it has
// them.

import { isMap } from '../../kubernetes/object/index.js'
import { iterateNonEmptyDocuments, type ListItemListener, type LocatedDocument } from '../../kubernetes/yaml/index.js'
import { errorAt, type Manifest, type ManifestObject } from './manifest.js'
import { isListedObject, type ObjectLimit, TooManyObjectsError } from './object-limit.js'
import { describeSyntaxError, findMistakes, splitLines } from './text-mistakes.js'

/** kubectl also reads JSON objects that follow each other, as jq prints them. The separators add no line. */
const separateJsonObjects = (text: string): string =>
  /^\s*\{\s*"/.test(text) ? text.replace(/(\}[ \r]*\n)\{(?=\s*")/g, '$1--- {') : text

const isList = (value: unknown): value is { apiVersion: unknown; kind: unknown; items: unknown[] | null } =>
  isMap(value) && /List$/.test(String(value.kind)) && (Array.isArray(value.items) || value.items === null)

/** Stops at the first object for which `limit` has no room. It is the caller who adds the objects to the limit. */
export function parseDocuments(text: string, file: string, limit?: ObjectLimit): readonly LocatedDocument[] {
  const documents: LocatedDocument[] = []
  let objectCount = 0
  const countItem: ListItemListener = (item, ancestors) => {
    if (isListedObject(item, ancestors)) limit?.requireRoom(++objectCount)
    return undefined
  }
  try {
    for (const document of iterateNonEmptyDocuments(separateJsonObjects(text), countItem)) {
      if (!Array.isArray(document.value) && !isList(document.value)) limit?.requireRoom(++objectCount)
      documents.push(document)
    }
    return documents
  } catch (error) {
    if (error instanceof TooManyObjectsError) throw error
    throw new Error(describeSyntaxError(file, text, error))
  }
}

export function parseManifests(text: string, file: string, limit?: ObjectLimit): Manifest[] {
  const documents = parseDocuments(text, file, limit)
  const lines = splitLines(text)
  return documents.flatMap(({ value, line }, index) => {
    const suspects = findMistakes(lines, line, (documents[index + 1]?.line ?? lines.length + 1) - 1)
    // A line that is indented with no-break spaces is valid YAML: they become part of its key.
    const indented = suspects.find(({ line: at }) => /^ *[\u00a0\u202f]/.test(lines[at - 1] ?? ''))
    if (indented !== undefined && hasIndentedKey(value)) throw errorAt({ file, line: indented.line }, indented.text)
    return toManifests(value, { file, line, suspects })
  })
}

const hasIndentedKey = (value: unknown): boolean =>
  typeof value === 'object' &&
  value !== null &&
  Object.entries(value).some(([key, inner]) => /^[\u00a0\u202f]/.test(key) || hasIndentedKey(inner))

/** Accepts an object, an array, or a List. */
export function toManifests(value: unknown, place: Omit<Manifest, 'object'>): Manifest[] {
  if (Array.isArray(value)) return value.flatMap(item => toManifests(item, place))
  if (isList(value)) {
    // The API leaves the type out of the items of a list such as a PodList.
    const type =
      value.kind === 'List' ? {} : { apiVersion: value.apiVersion, kind: String(value.kind).slice(0, -'List'.length) }
    return (value.items ?? []).flatMap(item => toManifests(isMap(item) ? { ...type, ...item } : item, place))
  }
  const problem = problemOf(value)
  if (problem === undefined)
    return [{ ...place, object: { ...(value as ManifestObject), metadata: (value as ManifestObject).metadata ?? {} } }]
  const cause = place.suspects?.find(({ found }) => !/^[$<{]/.test(found))
  throw cause === undefined ? errorAt(place, problem) : errorAt({ ...place, line: cause.line }, cause.text)
}

function problemOf(value: unknown): string | undefined {
  if (!isMap(value)) return 'this is not a Kubernetes object'
  const missing = ['apiVersion', 'kind'].filter(field => typeof value[field] !== 'string' || value[field] === '')
  if (missing.length === 2 && value.steps !== undefined)
    return 'this is an experiment: pass it alone to `kabuki chaos run`, as a regular file'
  if (missing.length > 0) return `an object has no ${missing.join(' or ')}`
  return isMap(value.metadata ?? {}) ? undefined : `the metadata of a ${value.kind} is not a map`
}
