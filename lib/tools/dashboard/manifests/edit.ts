// Turns the edited text of an object into a patch, by the rules of `kubectl edit` (k8s.io/kubectl, editoptions.go).
//
// The patch has only what the user has changed. So it keeps other changes that were made in the meantime, and it leaves
// the annotation `last-applied-configuration` as it is. kubectl overwrites a newer change of the same field without a
// word. The dashboard finds such fields, so that it can ask first.

import { names } from '../../../kubernetes/names/index.js'
import {
  type ApiObject,
  applyMergePatch,
  applyStrategicMergePatch,
  createTwoWayPatch,
  findOverwrittenChanges,
  type JsonObject,
  type Schema,
  type Schemas
} from '../../../kubernetes/object/index.js'
import { formatYaml } from '../../../kubernetes/yaml/index.js'
import { type ManifestObject, parseManifests } from '../../manifests/index.js'

type Typed = Pick<ApiObject, 'apiVersion' | 'kind'>

/** Returns undefined for a kind that takes no strategic merge patch. */
export function builtInSchemaNameOf({ apiVersion, kind }: Typed): string | undefined {
  const [version, group = ''] = apiVersion.split('/').reverse()
  const row = Object.values(names).find(candidate => candidate.group === group && candidate.kind === kind)
  return row?.schemaName.replace(`.${row.version}.`, `.${version}.`)
}

function schemaOf(object: Typed): Schema {
  const ref = builtInSchemaNameOf(object)
  return ref === undefined ? {} : { ref }
}

export const formatForEditing = (object: ApiObject): string => formatYaml(object)

/** Returns the patch, which is empty if nothing was changed, or an error message. */
export function planEdit(original: ApiObject, text: string, schemas: Schemas): JsonObject | string {
  const edited = parseEdited(text, original)
  if (typeof edited === 'string') return edited
  const changed = findChangedIdentity(original, edited)
  if (changed !== undefined) return `An edit cannot change ${changed}. To create another object, use Apply.`
  const patch = createTwoWayPatch(asJson(original), asJson(edited), schemaOf(original), schemas)
  return hasInexactInteger(patch)
    ? 'The change has an integer beyond 2^53, which a browser would round. Use `kubectl edit` for it.'
    : patch
}

/** Returns the fields that have changed since `original`, and that the patch would change again. */
export function findOverwrittenFields(
  original: ApiObject,
  current: ApiObject,
  patch: JsonObject,
  schemas: Schemas
): string[] {
  const schema = schemaOf(original)
  const target = asJson(current)
  const patched =
    schema.ref === undefined
      ? applyMergePatch(target, patch)
      : applyStrategicMergePatch(target, patch, schema.ref, schemas)
  // The API server rejects such a patch too, and gives the reason.
  if (!patched.ok) return []
  const paths = findOverwrittenChanges([asJson(original), target, patched.value], schema, schemas)
  return paths.filter(path => path !== 'metadata.resourceVersion')
}

function parseEdited(text: string, original: ApiObject): ManifestObject | string {
  let objects: readonly ManifestObject[]
  try {
    objects = parseManifests(text, '').map(({ object }) => object)
  } catch (error) {
    return `The text cannot be applied: ${(error as Error).message}.`
  }
  const [edited] = objects
  if (edited === undefined || objects.length > 1) return 'The text must contain exactly one object.'
  const { namespace } = original.metadata
  const { managedFields: _, ...metadata } = edited.metadata
  return { ...edited, metadata: namespace === undefined ? metadata : { namespace, ...metadata } }
}

function findChangedIdentity(original: ApiObject, edited: ManifestObject): string | undefined {
  const type = (['apiVersion', 'kind'] as const).find(name => original[name] !== edited[name])
  const field = (['name', 'namespace', 'uid'] as const).find(name => original.metadata[name] !== edited.metadata[name])
  return type ?? (field && `metadata.${field}`)
}

function hasInexactInteger(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).some(hasInexactInteger)
  return typeof value === 'bigint' || (Number.isInteger(value) && !Number.isSafeInteger(value))
}

const asJson = (object: object): JsonObject => object as JsonObject
