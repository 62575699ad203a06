// Handles the annotation in which client-side `kubectl apply` stores its configuration.
//
// When kubectl switches to server-side apply, the fields in the annotation cause no conflicts. The annotation is also
// kept up to date, so that the user can switch back. This applies only to the field manager `kubectl`
// (lastappliedmanager.go and lastappliedupdater.go in k8s.io/apimachinery/pkg/util/managedfields).

import {
  type ApiObject,
  type ApplyConflict,
  annotationBytesMax,
  byteLength,
  checkApplySchema,
  difference,
  isEmptySet,
  type ObjectSchemaRef,
  readJson,
  unchangedAppliedFields,
  withSortedKeys,
  writeJson
} from '../../object/index.js'
import type { ApplyConfiguration } from './parse-apply-body.js'

const annotation = 'kubectl.kubernetes.io/last-applied-configuration'
export const kubectlManager = 'kubectl'

/** Removes the conflicts on fields whose current value was set by kubectl's client-side apply. */
export function excludeLastAppliedConflicts(
  conflicts: readonly ApplyConflict[],
  live: ApiObject,
  typed: ObjectSchemaRef
): readonly ApplyConflict[] {
  const configuration = parseAnnotation(live.metadata.annotations?.[annotation])
  if (
    configuration === undefined ||
    configuration.apiVersion !== live.apiVersion ||
    checkApplySchema(configuration, typed) !== undefined
  )
    return conflicts
  const appliedFields = unchangedAppliedFields(configuration, live, typed)
  return conflicts.flatMap(({ entry, fields }) => {
    const remaining = difference(fields, appliedFields)
    return isEmptySet(remaining) ? [] : [{ entry, fields: remaining }]
  })
}

function parseAnnotation(text: string | undefined): ApplyConfiguration | undefined {
  if (text === undefined || text === '') return undefined
  try {
    const value = readJson(text)
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as ApplyConfiguration)
      : undefined
  } catch {
    return undefined
  }
}

/**
 * Updates the annotation to the applied configuration, if the object has the annotation. It is removed instead if the
 * annotations would exceed their size limit.
 */
export function updateLastApplied(object: ApiObject, configuration: ApplyConfiguration): void {
  const { annotations } = object.metadata
  if (annotations === undefined || !annotations[annotation]) return
  const { [annotation]: _old, ...rest } = (configuration.metadata?.annotations ?? {}) as Record<string, unknown>
  const metadata =
    configuration.metadata?.annotations === undefined
      ? configuration.metadata
      : { ...configuration.metadata, annotations: rest }
  annotations[annotation] = `${sortedJson({ ...configuration, metadata })}\n`
  let bytes = 0
  for (const [name, value] of Object.entries(annotations)) bytes += byteLength(name) + byteLength(value)
  if (bytes > annotationBytesMax) delete annotations[annotation]
}

/** Serializes with sorted keys, and escapes the characters that are unsafe in HTML. */
const sortedJson = (value: unknown): string =>
  writeJson(withSortedKeys(value)).replaceAll(
    /[<>&\u2028\u2029]/g,
    character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  )
