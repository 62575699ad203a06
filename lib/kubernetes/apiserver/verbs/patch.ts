// Handles JSON patch, merge patch and strategic merge patch. Server-side apply is in `apply.ts`.
//
// As in k8s.io/apiserver/pkg/endpoints/handlers/patch.go, a malformed patch is a BadRequest error, and a patch that
// produces a bad object is an Invalid error.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Gates } from '../../feature-gates/index.js'
import {
  type ApiObject,
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  cloneJson,
  duplicateFieldText,
  errors,
  field,
  findDuplicateFields,
  formatConversionError,
  goText,
  isMap,
  type Json,
  mayHaveDuplicates,
  type PatchResult,
  parseJson,
  type StatusError,
  strictErrorText,
  unknownFieldText,
  withoutManagedFields,
  withZeros,
  writeJson
} from '../../object/index.js'
import { trackFieldsOnUpdate } from '../apply/field-ownership.js'
import { applyType, bodyType } from '../request/content-negotiation.js'
import {
  checkIsKind,
  clearsManagedFields,
  type ExpectedType,
  expectedTypeOf,
  type FieldValidation,
  fieldValidationOf,
  isDryRun
} from '../request/decoding.js'
import { addWarnings, type HttpReply, type ResourceCall } from '../request/resource-request-and-response.js'
import { entryReply } from './get-and-list.js'
import { type CurrentObject, guaranteedUpdate, type UpdateDecision } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'
import { checkNames, decideUpdate } from './update.js'

export const patchTypes = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: applyType
} as const
const acceptedPatches: readonly string[] = Object.values(patchTypes)
// As upstream, strategic merge patch works only for built-in types.
const customKindPatchTypes = acceptedPatches.filter(type => type !== patchTypes.strategic)

export function* patch(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const { resource, target, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'PatchOptions')
  const applyPatch = createPatchFunction(registry, call, expectedTypeOf(resource.kind))
  const warnings = new Set<string>()
  const changed = yield* guaranteedUpdate(registry, call, dryRun, found =>
    decidePatch(registry, call, applyPatch, warnings, found)
  )
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  return entryReply(registry, call, changed.entry)
}

function* decidePatch(
  registry: Registry,
  call: ResourceCall,
  applyPatch: PatchFunction,
  warnings: Set<string>,
  found: CurrentObject
): Flow<UpdateDecision> {
  const object = applyPatch(found.object, warnings)
  addWarnings(call, [...warnings]) // Add the warnings first, so that a rejected request gets them too.
  checkNames(call, object)
  call.resource.kind.defaults(object)
  call.resource.kind.defaultTimestamps?.(object, registry.ctx.clusterMs)
  yield* trackFieldsOnUpdate(registry, call, object, found.object)
  return yield* decideUpdate(registry, call, object, found)
}

/**
 * Returns a patched copy of the object. Unknown fields become warnings or errors, depending on the request's
 * `fieldValidation`.
 */
type PatchFunction = (current: ApiObject, warnings: Set<string>) => ApiObject

/** Parses the request's patch, and returns a function that applies it to an object. */
export function createPatchFunction(registry: Registry, call: ResourceCall, expected: ExpectedType): PatchFunction {
  const type = bodyType(
    call.contentType,
    call.resource.kind.schema === undefined ? acceptedPatches : customKindPatchTypes
  )
  const validation = fieldValidationOf(call.query, 'PatchOptions')
  const { value, strictErrors } = readPatch(call.body, type, validation, registry.gates)
  call.auditRecord?.recordPatch(value)
  const apply = (current: Json): PatchResult => {
    // The paths of a JSON patch refer to the object as the client saw it, including nulls and zero values.
    if (type === patchTypes.json)
      return applyJsonPatch(withZeros(registry.schemas, expected.schemaName, current as object) as Json, value)
    if (type === patchTypes.merge) return applyMergePatch(current, value)
    return applyStrategicMergePatch(current, value, expected.schemaName, registry.schemas)
  }
  const isStrategic = type === patchTypes.strategic
  return (current, warnings) => {
    const result = apply(current as unknown as Json)
    if (!result.ok) throw result.error
    const rejection = (reason: string): StatusError =>
      invalidPatchError(isStrategic ? goText(value) : writeJson(result.value), reason)
    const patchedObject = clonePatchResult(result.value, current)
    // Upstream decodes the result of a strategic merge patch into the resource's type, regardless of its `kind` and
    // `apiVersion`.
    if (isStrategic) Object.assign(patchedObject, { apiVersion: expected.apiVersion, kind: expected.kind })
    else if (!expected.isCustom) patchedObject.kind ||= expected.kind
    const { apiVersion, kind } = patchedObject
    if (expected.isCustom && kind) checkIsKind(patchedObject, expected)
    if (apiVersion !== expected.apiVersion || kind !== expected.kind) {
      throw rejection(
        `no kind ${JSON.stringify(kind ?? '')} is registered for version ${JSON.stringify(apiVersion ?? '')} of this resource`
      )
    }
    const checked = registry.decoders.get(expected.schemaName)?.(patchedObject)
    if (checked?.failure !== undefined) {
      throw rejection(isStrategic ? formatConversionError(checked.failure) : checked.failure.message)
    }
    const problems = validation === 'Ignore' ? [] : [...strictErrors, ...(checked?.unknown ?? []).map(unknownFieldText)]
    if (problems.length > 0 && validation === 'Strict') throw rejection(strictErrorText(problems))
    for (const message of problems) warnings.add(message)
    const object = (checked?.object ?? patchedObject) as ApiObject
    object.metadata ??= {}
    if (clearsManagedFields(patchedObject.metadata)) object.metadata.managedFields = []
    return object
  }
}

const invalidPatchError = (patchText: string, reason: string): StatusError =>
  errors.invalid({ group: '', kind: '' }, '', [field.invalid('patch', patchText, reason)])

/**
 * Copies the patch result, because it shares values with its inputs. Managed fields that the patch did not touch are
 * omitted, so that they are not decoded again.
 */
function clonePatchResult(value: Json, current: ApiObject): Partial<ApiObject> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw invalidPatchError(
      JSON.stringify(value),
      `json: cannot unmarshal ${Array.isArray(value) ? 'array' : typeof value} into Go value of type map`
    )
  }
  const { metadata } = value as unknown as Partial<ApiObject>
  const isUntouched = isMap(metadata) && metadata.managedFields === current.metadata.managedFields
  return cloneJson(isUntouched ? withoutManagedFields(value as unknown as ApiObject) : value) as Partial<ApiObject>
}

interface ParsedPatch {
  readonly value: Json
  /** The errors that strict decoding finds in the patch itself. */
  readonly strictErrors: readonly string[]
}

const decoder = new TextDecoder()

function readPatch(body: Uint8Array, type: string, validation: FieldValidation, gates: Gates): ParsedPatch {
  const isJsonPatch = type === patchTypes.json
  const rejection = (reason: string): StatusError =>
    errors.badRequest(
      validation === 'Ignore' || type === patchTypes.strategic ? reason : `error decoding patch: ${reason}`
    )
  const text = decoder.decode(body)
  let value: Json
  try {
    value = parseJson(text) as Json
  } catch (error) {
    if (gates.has('EarlyPatchDecoding') && error instanceof SyntaxError) throw errors.badRequest('invalid JSON patch')
    throw rejection(error instanceof Error ? error.message : String(error))
  }
  if (Array.isArray(value) !== isJsonPatch || typeof value !== 'object' || value === null) {
    const target = isJsonPatch
      ? validation === 'Ignore'
        ? 'jsonpatch.Patch'
        : '[]handlers.jsonPatchOp'
      : 'map[string]interface {}'
    throw rejection(`json: cannot unmarshal ${goJsonTypeName(value)} into Go value of type ${target}`)
  }
  if (validation === 'Ignore') return { value, strictErrors: [] }
  const duplicates = mayHaveDuplicates(text, value) ? findDuplicateFields(text).map(duplicateFieldText) : []
  if (!Array.isArray(value)) return { value, strictErrors: duplicates }
  return {
    value,
    strictErrors: [...duplicates, ...value.flatMap(unknownOperationFields)].map(message => `json patch ${message}`)
  }
}

const operationFields = ['op', 'path', 'from', 'value']

function unknownOperationFields(operation: Json, index: number): string[] {
  if (typeof operation !== 'object' || operation === null) {
    throw errors.badRequest(
      `error decoding patch: json: cannot unmarshal ${goJsonTypeName(operation)} into Go value of type handlers.jsonPatchOp`
    )
  }
  for (const [name, value] of Object.entries(operation)) {
    if (name === 'value' || value === null || typeof value === 'string' || !operationFields.includes(name)) continue
    const reason = `json: cannot unmarshal ${goJsonTypeName(value)} into Go struct field jsonPatchOp.${name} of type string`
    throw errors.badRequest(`error decoding patch: ${reason}`)
  }
  return Object.keys(operation)
    .filter(name => !operationFields.includes(name))
    .map(name => unknownFieldText(`[${index}].${name}`))
}

/** Returns the name that Go's encoding/json uses for the value's type in errors. */
function goJsonTypeName(value: Json): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  return typeof value === 'boolean' ? 'bool' : typeof value
}
