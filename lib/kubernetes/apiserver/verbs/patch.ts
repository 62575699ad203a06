// Handles JSON patch, merge patch and strategic merge patch. Server-side apply is in `apply.ts`.
//
// As in k8s.io/apiserver/pkg/endpoints/handlers/patch.go, a malformed patch is a BadRequest error, and a patch that
// produces a bad object is an Invalid error.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Gates } from '../../gates/index.js'
import {
  type ApiObject,
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  cloneJson,
  conversionText,
  duplicateFieldText,
  errors,
  field,
  findDuplicateFields,
  goText,
  isMap,
  type Json,
  mayHaveDuplicates,
  type PatchResult,
  parseJson,
  type StatusError,
  strictErrorText,
  unknownFieldText,
  withoutEntries,
  withZeros,
  writeJson
} from '../../object/index.js'
import { attribute } from '../apply/fields.js'
import { type Call, type Reply, warn } from '../request/call.js'
import {
  checkIsKind,
  type Expected,
  expectedOf,
  type FieldValidation,
  fieldValidationOf,
  forgetsManagers,
  isDryRun
} from '../request/decoding.js'
import { applyType, bodyType } from '../request/negotiation.js'
import { change } from './change.js'
import { entryReply } from './reading.js'
import type { Registry } from './registry.js'
import { checkNames, decideUpdate } from './update.js'

export const patchTypes = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: applyType
} as const
const acceptedPatches: readonly string[] = Object.values(patchTypes)
// As upstream, strategic merge patch works only for built-in types.
const ofCustomKinds = acceptedPatches.filter(type => type !== patchTypes.strategic)

export function* patch(registry: Registry, call: Call): Flow<Reply> {
  const { resource, target, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'PatchOptions')
  const patched = patchOf(registry, call, expectedOf(resource.kind))
  const warnings = new Set<string>()
  const changed = yield* change(registry, call, dryRun, function* (found) {
    const object = patched(found.object, warnings)
    warn(call, [...warnings]) // Add the warnings first, so that a rejected request gets them too.
    checkNames(call, object)
    resource.kind.defaults(object)
    resource.kind.stamp?.(object, registry.ctx.clusterMs)
    yield* attribute(registry, call, object, found.object)
    return yield* decideUpdate(registry, call, object, found)
  })
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  return entryReply(registry, call, changed.entry)
}

/** Returns a patched copy of the object. Unknown fields become warnings or errors, depending on the request's `fieldValidation`. */
type Patched = (current: ApiObject, warnings: Set<string>) => ApiObject

/** Parses the request's patch, and returns a function that applies it to an object. */
export function patchOf(registry: Registry, call: Call, expected: Expected): Patched {
  const type = bodyType(call.contentType, call.resource.kind.schema === undefined ? acceptedPatches : ofCustomKinds)
  const validation = fieldValidationOf(call.query, 'PatchOptions')
  const { value, faults } = readPatch(call.body, type, validation, registry.gates)
  call.audited?.patches(value)
  const apply = (current: Json): PatchResult => {
    // The paths of a JSON patch refer to the object as the client saw it, including nulls and zero values.
    if (type === patchTypes.json) return applyJsonPatch(withZeros(registry.schemas, expected.schemaName, current as object) as Json, value)
    if (type === patchTypes.merge) return applyMergePatch(current, value)
    return applyStrategicMergePatch(current, value, expected.schemaName, registry.schemas)
  }
  const isStrategic = type === patchTypes.strategic
  return (current, warnings) => {
    const result = apply(current as unknown as Json)
    if (!result.ok) throw result.error
    const refusal = (why: string): StatusError => unfit(isStrategic ? goText(value) : writeJson(result.value), why)
    const made = ownCopy(result.value, current)
    // Upstream decodes the result of a strategic merge patch into the resource's type, regardless of its `kind` and `apiVersion`.
    if (isStrategic) Object.assign(made, { apiVersion: expected.apiVersion, kind: expected.kind })
    else if (!expected.isCustom) made.kind ||= expected.kind
    const { apiVersion, kind } = made
    if (expected.isCustom && kind) checkIsKind(made, expected)
    if (apiVersion !== expected.apiVersion || kind !== expected.kind) {
      throw refusal(`no kind ${JSON.stringify(kind ?? '')} is registered for version ${JSON.stringify(apiVersion ?? '')} of this resource`)
    }
    const checked = registry.decoders.get(expected.schemaName)?.(made)
    if (checked?.failure !== undefined) {
      throw refusal(isStrategic ? conversionText(checked.failure) : checked.failure.message)
    }
    const found = validation === 'Ignore' ? [] : [...faults, ...(checked?.unknown ?? []).map(unknownFieldText)]
    if (found.length > 0 && validation === 'Strict') throw refusal(strictErrorText(found))
    for (const fault of found) warnings.add(fault)
    const object = (checked?.object ?? made) as ApiObject
    object.metadata ??= {}
    if (forgetsManagers(made.metadata)) object.metadata.managedFields = []
    return object
  }
}

const unfit = (what: string, why: string): StatusError => errors.invalid({ group: '', kind: '' }, '', [field.invalid('patch', what, why)])

/**
 * Copies the patch result, because it shares values with its inputs. Managed fields that the patch did not touch are
 * omitted, so that they are not decoded again.
 */
function ownCopy(value: Json, current: ApiObject): Partial<ApiObject> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw unfit(JSON.stringify(value), `json: cannot unmarshal ${Array.isArray(value) ? 'array' : typeof value} into Go value of type map`)
  }
  const { metadata } = value as unknown as Partial<ApiObject>
  const isUntouched = isMap(metadata) && metadata.managedFields === current.metadata.managedFields
  return cloneJson(isUntouched ? withoutEntries(value as unknown as ApiObject) : value) as Partial<ApiObject>
}

interface ReadPatch {
  readonly value: Json
  /** The errors that strict decoding finds in the patch itself. */
  readonly faults: readonly string[]
}

const decoder = new TextDecoder()

function readPatch(body: Uint8Array, type: string, validation: FieldValidation, gates: Gates): ReadPatch {
  const isJsonPatch = type === patchTypes.json
  const refusal = (why: string): StatusError =>
    errors.badRequest(validation === 'Ignore' || type === patchTypes.strategic ? why : `error decoding patch: ${why}`)
  const text = decoder.decode(body)
  let value: Json
  try {
    value = parseJson(text) as Json
  } catch (error) {
    if (gates.has('EarlyPatchDecoding') && error instanceof SyntaxError) throw errors.badRequest('invalid JSON patch')
    throw refusal(error instanceof Error ? error.message : String(error))
  }
  if (Array.isArray(value) !== isJsonPatch || typeof value !== 'object' || value === null) {
    const target = isJsonPatch ? (validation === 'Ignore' ? 'jsonpatch.Patch' : '[]handlers.jsonPatchOp') : 'map[string]interface {}'
    throw refusal(`json: cannot unmarshal ${jsonType(value)} into Go value of type ${target}`)
  }
  if (validation === 'Ignore') return { value, faults: [] }
  const duplicates = mayHaveDuplicates(text, value) ? findDuplicateFields(text).map(duplicateFieldText) : []
  if (!Array.isArray(value)) return { value, faults: duplicates }
  return { value, faults: [...duplicates, ...value.flatMap(unknownMembers)].map(fault => `json patch ${fault}`) }
}

const members = ['op', 'path', 'from', 'value']

function unknownMembers(operation: Json, index: number): string[] {
  if (typeof operation !== 'object' || operation === null) {
    throw errors.badRequest(
      `error decoding patch: json: cannot unmarshal ${jsonType(operation)} into Go value of type handlers.jsonPatchOp`
    )
  }
  for (const [name, value] of Object.entries(operation)) {
    if (name === 'value' || value === null || typeof value === 'string' || !members.includes(name)) continue
    const why = `json: cannot unmarshal ${jsonType(value)} into Go struct field jsonPatchOp.${name} of type string`
    throw errors.badRequest(`error decoding patch: ${why}`)
  }
  return Object.keys(operation)
    .filter(name => !members.includes(name))
    .map(name => unknownFieldText(`[${index}].${name}`))
}

/** Returns the name that Go's encoding/json uses for the value's type in errors. */
function jsonType(value: Json): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  return typeof value === 'boolean' ? 'bool' : typeof value
}
