// Tracks field ownership when an object's managers use different API versions. Each managedFields entry names the
// fields of its own version, so the object is converted to that version to find out how a write affects them
// (merge/update.go of sigs.k8s.io/structured-merge-diff).
//
// This code does not run if all entries have the request's version, which is true for nearly all writes.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiObject,
  type ApplyConflict,
  type ApplyResult,
  appliedFields,
  applyChangesToEntries,
  changesOf,
  cloneJson,
  difference,
  type FieldSet,
  intersection,
  type ManagedFieldsEntry,
  type ObjectSchemaRef,
  type Schemas,
  withoutFields,
  withZeros
} from '../../object/index.js'
import type { CrdReader } from '../crd/crd-registry.js'
import type { EgressContext } from '../remote/https-client.js'
import { convertWithoutDefaults } from '../request/conversion.js'
import type { Resource } from '../resources/catalogue.js'
import type { Decoder } from '../resources/schemas.js'

/**
 * The schemas of all kinds, and the conversions between their versions (upstream's runtime.Scheme). A conversion may
 * call a webhook.
 */
export interface Scheme extends EgressContext, CrdReader {
  readonly schemas: Schemas
  readonly decoders: Decoder
}

type Fields = Record<string, unknown>

/** The fields that a manager owns, and the API version that their names refer to. */
export type OwnedFields = Pick<ManagedFieldsEntry, 'apiVersion' | 'fieldsV1'>

export const hasOtherVersions = (entries: readonly OwnedFields[], apiVersion: string): boolean =>
  entries.some(entry => entry.apiVersion !== apiVersion)

export class CrossVersionOwnership {
  readonly #scheme: Scheme
  /** The resource in the request's version. */
  readonly #resource: Resource

  constructor(scheme: Scheme, resource: Resource) {
    this.#scheme = scheme
    this.#resource = resource
  }

  /**
   * Returns the entries after a write, and its conflicts with them. Entries in the request's version are unchanged, and
   * those in unknown versions are dropped.
   */
  *updateEntries(
    input: readonly ManagedFieldsEntry[],
    before: Fields,
    after: Fields,
    reset: FieldSet
  ): Flow<Omit<ApplyResult, 'object'>> {
    const requested = this.#resource
    let entries = input.filter(({ apiVersion }) => this.#viewOf(apiVersion) !== undefined)
    const conflicts: ApplyConflict[] = []
    for (const apiVersion of new Set(entries.map(entry => entry.apiVersion ?? ''))) {
      if (apiVersion === requested.apiVersion) continue
      const view = this.#viewOf(apiVersion) as Resource
      const changes = changesOf(
        yield* this.#convert(before, requested, view),
        yield* this.#convert(after, requested, view),
        this.#typed(view),
        reset
      )
      const settled = applyChangesToEntries(entries, apiVersion, changes)
      entries = settled.entries
      for (const conflict of settled.conflicts) conflicts.push(conflict)
    }
    return { entries, conflicts }
  }

  /**
   * Removes from `merged` the fields that the applier owned before (`last`) and that none of the `owners` still has.
   * They are removed in the version in which they were owned. Fields that the owners in other versions lose as a result
   * are then restored.
   */
  *prune(merged: Fields, last: OwnedFields | undefined, owners: readonly OwnedFields[]): Flow<Fields> {
    const lastView = this.#viewOf(last?.apiVersion)
    if (lastView === undefined) return merged
    const setsOf = (view: Resource): FieldSet[] =>
      owners.flatMap(owner => (this.#viewOf(owner.apiVersion) === view ? (owner.fieldsV1 ?? {}) : []))
    const whole = yield* this.#convert(merged, this.#resource, lastView)
    let rest = withoutFields(whole, last?.fieldsV1 ?? {}, setsOf(lastView), this.#typed(lastView))
    if (rest === whole) return merged
    let currentView = lastView
    for (const view of new Set(owners.flatMap(({ apiVersion }) => this.#viewOf(apiVersion) ?? []))) {
      if (view === lastView) continue
      const typed = this.#typed(view)
      const all = yield* this.#convert(merged, this.#resource, view)
      const remainingFields = appliedFields(yield* this.#convert(rest, currentView, view), typed)
      rest = withoutFields(
        all,
        difference(appliedFields(all, typed), remainingFields),
        [remainingFields, ...setsOf(view)],
        typed
      )
      currentView = view
    }
    // Remove only fields that the applier owned, because a conversion may have lost others too.
    const typed = this.#typed(lastView)
    const remainingFields = appliedFields(yield* this.#convert(rest, currentView, lastView), typed)
    const lost = intersection(difference(appliedFields(whole, typed), remainingFields), last?.fieldsV1 ?? {})
    return yield* this.#convert(withoutFields(whole, lost, [remainingFields], typed), lastView, this.#resource)
  }

  /**
   * Returns the resource for a version. A version that is stored or defined but not served is treated as the request's
   * version.
   */
  #viewOf(apiVersion = ''): Resource | undefined {
    const { catalogue, definitions } = this.#scheme
    const requested = this.#resource
    if (apiVersion === requested.apiVersion) return requested
    const view = catalogue.ofKind(apiVersion, requested.kind.kind)
    // Like upstream, do not convert between the two API groups of Events.
    if (view?.kind.group === requested.kind.group) return view
    if (apiVersion === `${requested.kind.group}/${requested.stored.version}`) return requested
    return definitions.forKind(requested.kind)?.versions.some(name => `${requested.kind.group}/${name}` === apiVersion)
      ? requested
      : undefined
  }

  #typed({ kind }: Resource): ObjectSchemaRef {
    return { schemas: this.#scheme.schemas, schemaName: kind.schemaName }
  }

  *#convert(object: Fields, from: Resource, to: Resource): Flow<Fields> {
    if (from === to) return object
    const input = from.kind.schema === undefined ? this.#normalize(object, from) : object
    return (yield* convertWithoutDefaults(this.#scheme, input as unknown as ApiObject, from, to)) as unknown as Fields
  }

  /**
   * Conversions of built-in kinds expect the shape of a Go struct, with no nulls and with every nested struct present,
   * even if it is empty.
   */
  #normalize(object: Fields, { kind: { schemaName } }: Resource): Fields {
    const { decoders, schemas } = this.#scheme
    const decoded = (decoders.get(schemaName)?.(cloneJson(object)).object ?? object) as Fields
    return withZeros(schemas, schemaName, decoded, false)
  }
}
