// Implements server-side apply. A field manager sends the fields that it wants to set, and the server merges them and
// records their ownership. It removes fields that the manager no longer sends and no other manager owns. It rejects
// changes to other managers' fields unless the request is forced.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiObject,
  type ApplyResult,
  appliedFields,
  applyConfiguration,
  checkApplySchema,
  cloneJson,
  type DecodeFailure,
  errors,
  type FieldManager,
  formatConversionError,
  isMap,
  mergeApplied,
  mergeBase,
  type ObjectSchemaRef,
  StatusError,
  setOwn
} from '../../object/index.js'
import { conflictError } from '../apply/conflicts.js'
import { CrossVersionOwnership, hasOtherVersions } from '../apply/cross-version-ownership.js'
import { managerOf, resetFields, setEntries } from '../apply/field-ownership.js'
import { excludeLastAppliedConflicts, kubectlManager, updateLastApplied } from '../apply/last-applied.js'
import { type ApplyConfiguration, formatGroupVersionKind, readConfiguration } from '../apply/parse-apply-body.js'
import { checkObject, type ExpectedType, expectedTypeOf, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { queryFlag } from '../request/request-info.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import type { CurrentObject, UpdateDecision } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'
import { checkNames, decideUpdate, updateOrCreate } from './update.js'

export function* apply(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const dryRun = isDryRun(call.query.all('dryRun'), 'PatchOptions')
  const applier = new Applier(registry, call, expectedTypeOf(call.resource.kind))
  return yield* updateOrCreate(registry, call, dryRun, {
    change: found => decideApply(registry, call, applier, found),
    create: () => newAppliedObject(call, applier)
  })
}

function* decideApply(
  registry: Registry,
  call: ResourceCall,
  applier: Applier,
  found: CurrentObject
): Flow<UpdateDecision> {
  const object = yield* applier.applyTo(found.object)
  checkNames(call, object)
  call.resource.kind.defaults(object)
  return yield* decideUpdate(registry, call, object, found)
}

function* newAppliedObject(call: ResourceCall, applier: Applier): Flow<ApiObject> {
  const object = yield* applier.applyTo(undefined)
  checkNames(call, object)
  const { uid } = object.metadata
  if (uid !== undefined && uid !== '') {
    const message = `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`
    throw errors.conflict(call.resource.groupResource, call.target.name, message)
  }
  call.resource.kind.defaults(object)
  return object
}

/** Holds one applied configuration and its field manager, and can apply it to any state of the object. */
export class Applier {
  readonly #registry: Registry
  readonly #call: ResourceCall
  readonly #expected: ExpectedType
  readonly #typeInfo: ObjectSchemaRef
  readonly #configuration: ApplyConfiguration
  readonly #fieldManager: FieldManager

  constructor(registry: Registry, call: ResourceCall, expected: ExpectedType) {
    const validation = fieldValidationOf(call.query, 'PatchOptions')
    this.#registry = registry
    this.#call = call
    this.#expected = expected
    this.#typeInfo = { schemas: registry.schemas, schemaName: expected.schemaName }
    this.#configuration = readConfiguration(call.body, expected, validation, call.warnings, registry.gates)
    call.auditRecord?.recordPatch(this.#configuration)
    this.#fieldManager = managerOf(registry, call, expected.apiVersion)
    const problem = checkApplySchema(this.#configuration, this.#typeInfo)
    if (problem !== undefined)
      throw errors.unclassified(`failed to create typed patch object (${this.#subject}): ${problem}`)
  }

  /** Returns the merged object, with its managed fields but without defaults. Throws if there are conflicts. */
  *applyTo(live: ApiObject | undefined): Flow<ApiObject> {
    const applied =
      live !== undefined && hasOtherVersions(live.metadata.managedFields ?? [], this.#expected.apiVersion)
        ? yield* this.#applyAcrossVersions(live)
        : applyConfiguration(live, this.#configuration, this.#fieldManager, this.#typeInfo)
    if (live !== undefined) this.#throwOnConflicts(applied, live)
    const object = this.#decode(applied.object)
    if (this.#fieldManager.manager === kubectlManager && live !== undefined)
      updateLastApplied(object, this.#configuration)
    setEntries(object, applied.entries)
    return object
  }

  *#applyAcrossVersions(live: ApiObject): Flow<ApplyResult> {
    const { manager, apiVersion, subresource } = this.#fieldManager
    const versions = new CrossVersionOwnership(this.#registry, this.#call.resource)
    const reset = resetFields(this.#call)
    const entries = live.metadata.managedFields ?? []
    const previousEntry = entries.find(
      entry => entry.operation === 'Apply' && entry.manager === manager && (entry.subresource ?? '') === subresource
    )
    const owners = [
      { apiVersion, fieldsV1: appliedFields(this.#configuration, this.#typeInfo, reset) },
      ...entries.filter(entry => entry !== previousEntry)
    ]
    const before = mergeBase(live, this.#typeInfo)
    const object = yield* versions.prune(
      mergeApplied(before, this.#configuration, this.#typeInfo),
      previousEntry,
      owners
    )
    const applied = applyConfiguration(live, this.#configuration, this.#fieldManager, this.#typeInfo, object)
    const settled = yield* versions.updateEntries(applied.entries, before, object, reset)
    return { object, entries: settled.entries, conflicts: [...applied.conflicts, ...settled.conflicts] }
  }

  #throwOnConflicts({ conflicts }: ApplyResult, live: ApiObject): void {
    if (conflicts.length === 0 || queryFlag(this.#call.query, 'force')) return
    const remaining =
      this.#fieldManager.manager === kubectlManager
        ? excludeLastAppliedConflicts(conflicts, live, this.#typeInfo)
        : conflicts
    if (remaining.length > 0) throw conflictError(remaining)
  }

  #decode(merged: Record<string, unknown>): ApiObject {
    const { decoders } = this.#registry
    const { apiVersion, kind, schemaName, isCustom } = this.#expected
    try {
      const copy = cloneJson(merged)
      // Decoding drops nulls, so restore them afterwards. Upstream does not decode an applied custom object, so its
      // nulls reach schema validation.
      const nulls = isCustom ? findNullFields(copy) : []
      const object = checkObject(copy, this.#expected, 'Ignore', decoders, [])
      for (const [map, name] of nulls) if (!Object.hasOwn(map, name)) setOwn(map, name, null)
      return object
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      const failure = isCustom ? undefined : decoders.get(schemaName)?.(cloneJson(merged)).failure
      const formatFailure = (cause: DecodeFailure): string =>
        `unable to convert unstructured object to ${formatGroupVersionKind(apiVersion, kind)}: ${formatConversionError(cause)}`
      const message = failure === undefined ? error.message : formatFailure(failure)
      throw errors.unclassified(`failed to convert new object (${this.#subject}) to proper version: ${message}`)
    }
  }

  get #subject(): string {
    const { namespace, name } = this.#configuration.metadata ?? {}
    const text = (value: unknown): string => (typeof value === 'string' ? value : '')
    return `${text(namespace)}/${text(name)}; ${formatGroupVersionKind(this.#expected.apiVersion, this.#expected.kind)}`
  }
}

type NullField = readonly [map: Record<string, unknown>, name: string]

/**
 * Finds all null fields. Those in `metadata` are never restored, because decoding replaces a metadata object that
 * contains nulls.
 */
function findNullFields(value: unknown, found: NullField[] = []): readonly NullField[] {
  if (Array.isArray(value)) for (const item of value) findNullFields(item, found)
  if (!isMap(value)) return found
  for (const name of Object.keys(value)) {
    if (value[name] === null) found.push([value, name])
    else if (typeof value[name] === 'object') findNullFields(value[name], found)
  }
  return found
}
