// Handles the annotation in which client-side `kubectl apply` stores its configuration.
//
// When kubectl switches to server-side apply, the fields in the annotation cause no conflicts. The annotation is also
// kept up to date, so that the user can switch back. This applies only to the field manager `kubectl`
// (lastappliedmanager.go and lastappliedupdater.go in k8s.io/apimachinery/pkg/util/managedfields).

import {
  type ApiObject,
  annotationBytesMax,
  byteLength,
  type Conflict,
  conformityFault,
  difference,
  isEmptySet,
  readJson,
  statedFields,
  type TypedBy,
  withSortedNames,
  writeJson
} from '../../object/index.js'
import type { Configuration } from './configuration.js'

const annotation = 'kubectl.kubernetes.io/last-applied-configuration'
export const kubectlManager = 'kubectl'

/** Removes the conflicts on fields whose current value was set by kubectl's client-side apply. */
export function foreignConflicts(conflicts: readonly Conflict[], live: ApiObject, typed: TypedBy): readonly Conflict[] {
  const stated = read(live.metadata.annotations?.[annotation])
  if (stated === undefined || stated.apiVersion !== live.apiVersion || conformityFault(stated, typed) !== undefined) return conflicts
  const own = statedFields(stated, live, typed)
  return conflicts.flatMap(({ entry, fields }) => {
    const left = difference(fields, own)
    return isEmptySet(left) ? [] : [{ entry, fields: left }]
  })
}

function read(text: string | undefined): Configuration | undefined {
  if (text === undefined || text === '') return undefined
  try {
    const value = readJson(text)
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Configuration) : undefined
  } catch {
    return undefined
  }
}

/** Updates the annotation to the applied configuration, if the object has the annotation. */
export function followLastApplied(object: ApiObject, stated: Configuration): void {
  const { annotations } = object.metadata
  if (annotations === undefined || !annotations[annotation]) return
  const { [annotation]: _old, ...rest } = (stated.metadata?.annotations ?? {}) as Record<string, unknown>
  const metadata = stated.metadata?.annotations === undefined ? stated.metadata : { ...stated.metadata, annotations: rest }
  annotations[annotation] = `${sortedJson({ ...stated, metadata })}\n`
  let bytes = 0
  for (const [name, value] of Object.entries(annotations)) bytes += byteLength(name) + byteLength(value)
  if (bytes > annotationBytesMax) delete annotations[annotation]
}

/** Serializes with sorted keys, and escapes the characters that are unsafe in HTML. */
const sortedJson = (value: unknown): string =>
  writeJson(withSortedNames(value)).replaceAll(
    /[<>&\u2028\u2029]/g,
    character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  )
