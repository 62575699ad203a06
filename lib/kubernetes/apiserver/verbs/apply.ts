// Implements server-side apply. A field manager sends the fields that it wants to set, and the server merges them and
// records their ownership. It removes fields that the manager no longer sends and no other manager owns. It rejects
// changes to other managers' fields unless the request is forced.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiObject,
  type Application,
  applyConfiguration,
  cloneJson,
  conformityFault,
  conversionText,
  errors,
  type Failure,
  type FieldManager,
  fieldsStated,
  isMap,
  mergeBase,
  mergeStated,
  StatusError,
  setOwn,
  type TypedBy
} from '../../object/index.js'
import { type Configuration, readConfiguration, typeText } from '../apply/configuration.js'
import { conflictError } from '../apply/conflicts.js'
import { managerOf, resetFields, setEntries } from '../apply/fields.js'
import { followLastApplied, foreignConflicts, kubectlManager } from '../apply/last-applied.js'
import { hasOtherVersions, Versions } from '../apply/versions.js'
import type { Call, Reply } from '../request/call.js'
import { checkObject, type Expected, expectedOf, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { flag } from '../request/request-info.js'
import type { Registry } from './registry.js'
import { changeOrCreate, checkNames, decideUpdate } from './update.js'

export function* apply(registry: Registry, call: Call): Flow<Reply> {
  const { resource } = call
  const dryRun = isDryRun(call.query.all('dryRun'), 'PatchOptions')
  const applier = new Applier(registry, call, expectedOf(resource.kind))
  return yield* changeOrCreate(registry, call, dryRun, {
    *change(found) {
      const object = yield* applier.on(found.object)
      checkNames(call, object)
      resource.kind.defaults(object)
      return yield* decideUpdate(registry, call, object, found)
    },
    *create() {
      const object = yield* applier.on(undefined)
      checkNames(call, object)
      const { uid } = object.metadata
      if (uid !== undefined && uid !== '') {
        const why = `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`
        throw errors.conflict(resource.groupResource, call.target.name, why)
      }
      resource.kind.defaults(object)
      return object
    }
  })
}

/** Holds one applied configuration and its field manager, and can apply it to any state of the object. */
export class Applier {
  readonly #registry: Registry
  readonly #call: Call
  readonly #expected: Expected
  readonly #typed: TypedBy
  readonly #stated: Configuration
  readonly #applier: FieldManager

  constructor(registry: Registry, call: Call, expected: Expected) {
    const validation = fieldValidationOf(call.query, 'PatchOptions')
    this.#registry = registry
    this.#call = call
    this.#expected = expected
    this.#typed = { schemas: registry.schemas, schemaName: expected.schemaName }
    this.#stated = readConfiguration(call.body, expected, validation, call.warnings, registry.gates)
    call.audited?.patches(this.#stated)
    this.#applier = managerOf(registry, call, expected.apiVersion)
    const fault = conformityFault(this.#stated, this.#typed)
    if (fault !== undefined) throw errors.unclassified(`failed to create typed patch object (${this.#subject}): ${fault}`)
  }

  /** Returns the merged object, with its managed fields but without defaults. Throws if there are conflicts. */
  *on(live: ApiObject | undefined): Flow<ApiObject> {
    const applied =
      live !== undefined && hasOtherVersions(live.metadata.managedFields ?? [], this.#expected.apiVersion)
        ? yield* this.#acrossVersions(live)
        : applyConfiguration(live, this.#stated, this.#applier, this.#typed)
    if (live !== undefined) this.#refuse(applied, live)
    const object = this.#decoded(applied.object)
    if (this.#applier.manager === kubectlManager && live !== undefined) followLastApplied(object, this.#stated)
    setEntries(object, applied.entries)
    return object
  }

  *#acrossVersions(live: ApiObject): Flow<Application> {
    const { manager, apiVersion, subresource } = this.#applier
    const versions = new Versions(this.#registry, this.#call.resource)
    const reset = resetFields(this.#call)
    const entries = live.metadata.managedFields ?? []
    const last = entries.find(one => one.operation === 'Apply' && one.manager === manager && (one.subresource ?? '') === subresource)
    const owners = [{ apiVersion, fieldsV1: fieldsStated(this.#stated, this.#typed, reset) }, ...entries.filter(one => one !== last)]
    const before = mergeBase(live, this.#typed)
    const object = yield* versions.pruned(mergeStated(before, this.#stated, this.#typed), last, owners)
    const applied = applyConfiguration(live, this.#stated, this.#applier, this.#typed, object)
    const settled = yield* versions.settled(applied.entries, before, object, reset)
    return { object, entries: settled.entries, conflicts: [...applied.conflicts, ...settled.conflicts] }
  }

  #refuse({ conflicts }: Application, live: ApiObject): void {
    if (conflicts.length === 0 || flag(this.#call.query, 'force')) return
    const left = this.#applier.manager === kubectlManager ? foreignConflicts(conflicts, live, this.#typed) : conflicts
    if (left.length > 0) throw conflictError(left)
  }

  #decoded(merged: Record<string, unknown>): ApiObject {
    const { decoders } = this.#registry
    const { apiVersion, kind, schemaName, isCustom } = this.#expected
    try {
      const copy = cloneJson(merged)
      // Decoding drops nulls, so restore them afterwards. Upstream does not decode an applied custom object, so its
      // nulls reach schema validation.
      const nulls = isCustom ? nullsIn(copy) : []
      const object = checkObject(copy, this.#expected, 'Ignore', decoders, [])
      for (const [map, name] of nulls) if (!Object.hasOwn(map, name)) setOwn(map, name, null)
      return object
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      const failure = isCustom ? undefined : decoders.get(schemaName)?.(cloneJson(merged)).failure
      const unfit = (it: Failure): string => `unable to convert unstructured object to ${typeText(apiVersion, kind)}: ${conversionText(it)}`
      const why = failure === undefined ? error.message : unfit(failure)
      throw errors.unclassified(`failed to convert new object (${this.#subject}) to proper version: ${why}`)
    }
  }

  get #subject(): string {
    const { namespace, name } = this.#stated.metadata ?? {}
    const text = (value: unknown): string => (typeof value === 'string' ? value : '')
    return `${text(namespace)}/${text(name)}; ${typeText(this.#expected.apiVersion, this.#expected.kind)}`
  }
}

type Null = readonly [map: Record<string, unknown>, name: string]

/** Finds all null fields. Those in `metadata` are never restored, because decoding replaces a metadata object that contains nulls. */
function nullsIn(value: unknown, found: Null[] = []): readonly Null[] {
  if (Array.isArray(value)) for (const item of value) nullsIn(item, found)
  if (!isMap(value)) return found
  for (const name of Object.keys(value)) {
    if (value[name] === null) found.push([value, name])
    else if (typeof value[name] === 'object') nullsIn(value[name], found)
  }
  return found
}
