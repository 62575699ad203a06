// Patch: a change of an object that the client describes in one of three ways. The fourth, apply, is a verb of its own (apply.ts).
//
// As k8s.io/apiserver/pkg/endpoints/handlers/patch.go: what is wrong with the patch is a bad request, what is wrong with the object it
// makes is an invalid one.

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
// As upstream, a strategic merge needs a type that Go knows.
const ofCustomKinds = acceptedPatches.filter(type => type !== patchTypes.strategic)

export function* patch(registry: Registry, call: Call): Flow<Reply> {
  const { resource, target, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'PatchOptions')
  const patched = patchOf(registry, call, expectedOf(resource.kind))
  const warnings = new Set<string>()
  const changed = yield* change(registry, call, dryRun, function* (found) {
    const object = patched(found.object, warnings)
    warn(call, [...warnings]) // Whoever is refused is told, too.
    checkNames(call, object)
    resource.kind.defaults(object)
    resource.kind.stamp?.(object, registry.ctx.clusterMs)
    yield* attribute(registry, call, object, found.object)
    return yield* decideUpdate(registry, call, object, found)
  })
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  return entryReply(registry, call, changed.entry)
}

/** An object of its own, made of the one given. Its unknown fields are warnings, or errors, as the request says. */
type Patched = (current: ApiObject, warnings: Set<string>) => ApiObject

/** The patch of a request, as a function of what it is applied to. */
export function patchOf(registry: Registry, call: Call, expected: Expected): Patched {
  const type = bodyType(call.contentType, call.resource.kind.schema === undefined ? acceptedPatches : ofCustomKinds)
  const validation = fieldValidationOf(call.query, 'PatchOptions')
  const { value, faults } = readPatch(call.body, type, validation, registry.gates)
  call.audited?.patches(value)
  const apply = (current: Json): PatchResult => {
    // Its paths are those of what the client saw, nulls included.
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
    // Upstream brings the result of a strategic patch into the kind's own type, whatever it calls itself.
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

/** A copy, since the result shares parts with what it was made of. Entries that the patch does not touch are not decoded again. */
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
  /** What a strict decoder finds in it. */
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

/** As Go's encoding/json names what it reads. */
function jsonType(value: Json): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  return typeof value === 'boolean' ? 'bool' : typeof value
}
