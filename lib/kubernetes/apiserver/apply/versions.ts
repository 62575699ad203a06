// Tracks field ownership when an object's managers use different API versions. Each managedFields entry names the
// fields of its own version, so the object is converted to that version to find out how a write affects them
// (merge/update.go of sigs.k8s.io/structured-merge-diff).
//
// This code does not run for objects whose entries all have the same version, which is nearly all of them.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiObject,
  type Application,
  type Conflict,
  changesOf,
  cloneJson,
  difference,
  type FieldSet,
  fieldsStated,
  intersection,
  type ManagedFieldsEntry,
  type Schemas,
  settle,
  type TypedBy,
  withoutFields,
  withZeros
} from '../../object/index.js'
import type { CrdReader } from '../crd/crd-registry.js'
import type { Egress } from '../remote/call.js'
import { convertedAs } from '../request/conversion.js'
import type { Resource } from '../resources/catalogue.js'
import type { Decoder } from '../resources/schemas.js'

/**
 * The schemas of all kinds, and the conversions between their versions (upstream's runtime.Scheme). A conversion may
 * call a webhook.
 */
export interface Scheme extends Egress, CrdReader {
  readonly schemas: Schemas
  readonly decoders: Decoder
}

type Fields = Record<string, unknown>

/** The fields that a manager owns, and the API version that their names refer to. */
export type Owned = Pick<ManagedFieldsEntry, 'apiVersion' | 'fieldsV1'>

export const hasOtherVersions = (entries: readonly Owned[], apiVersion: string): boolean =>
  entries.some(entry => entry.apiVersion !== apiVersion)

export class Versions {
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
  *settled(given: readonly ManagedFieldsEntry[], before: Fields, after: Fields, reset: FieldSet): Flow<Omit<Application, 'object'>> {
    const own = this.#resource
    let entries = given.filter(({ apiVersion }) => this.#viewOf(apiVersion) !== undefined)
    const conflicts: Conflict[] = []
    for (const apiVersion of new Set(entries.map(entry => entry.apiVersion ?? ''))) {
      if (apiVersion === own.apiVersion) continue
      const view = this.#viewOf(apiVersion) as Resource
      const changes = changesOf(yield* this.#as(before, own, view), yield* this.#as(after, own, view), this.#typed(view), reset)
      const settled = settle(entries, apiVersion, changes)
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
  *pruned(merged: Fields, last: Owned | undefined, owners: readonly Owned[]): Flow<Fields> {
    const first = this.#viewOf(last?.apiVersion)
    if (first === undefined) return merged
    const setsOf = (view: Resource): FieldSet[] =>
      owners.flatMap(one => (this.#viewOf(one.apiVersion) === view ? (one.fieldsV1 ?? {}) : []))
    const whole = yield* this.#as(merged, this.#resource, first)
    let rest = withoutFields(whole, last?.fieldsV1 ?? {}, setsOf(first), this.#typed(first))
    if (rest === whole) return merged
    let at = first
    for (const view of new Set(owners.flatMap(({ apiVersion }) => this.#viewOf(apiVersion) ?? []))) {
      if (view === first) continue
      const typed = this.#typed(view)
      const all = yield* this.#as(merged, this.#resource, view)
      const left = fieldsStated(yield* this.#as(rest, at, view), typed)
      rest = withoutFields(all, difference(fieldsStated(all, typed), left), [left, ...setsOf(view)], typed)
      at = view
    }
    // Remove only fields that the applier owned, because a conversion may have lost others too.
    const typed = this.#typed(first)
    const left = fieldsStated(yield* this.#as(rest, at, first), typed)
    const lost = intersection(difference(fieldsStated(whole, typed), left), last?.fieldsV1 ?? {})
    return yield* this.#as(withoutFields(whole, lost, [left], typed), first, this.#resource)
  }

  /** Returns the resource for a version. A version that is stored or defined but not served is treated as the request's version. */
  #viewOf(apiVersion = ''): Resource | undefined {
    const { catalogue, definitions } = this.#scheme
    const own = this.#resource
    if (apiVersion === own.apiVersion) return own
    const view = catalogue.ofKind(apiVersion, own.kind.kind)
    if (view?.kind.group === own.kind.group) return view // Like upstream, do not convert between the two API groups of Events.
    if (apiVersion === `${own.kind.group}/${own.stored.version}`) return own
    return definitions.of(own.kind)?.versions.some(name => `${own.kind.group}/${name}` === apiVersion) ? own : undefined
  }

  #typed({ kind }: Resource): TypedBy {
    return { schemas: this.#scheme.schemas, schemaName: kind.schemaName }
  }

  *#as(object: Fields, from: Resource, to: Resource): Flow<Fields> {
    if (from === to) return object
    const given = from.kind.schema === undefined ? this.#decoded(object, from) : object
    return (yield* convertedAs(this.#scheme, given as unknown as ApiObject, from, to)) as unknown as Fields
  }

  /**
   * Conversions of built-in kinds expect the shape of a Go struct, with no nulls and with every nested struct present,
   * even if it is empty.
   */
  #decoded(object: Fields, { kind: { schemaName } }: Resource): Fields {
    const { decoders, schemas } = this.#scheme
    const decoded = (decoders.get(schemaName)?.(cloneJson(object)).object ?? object) as Fields
    return withZeros(schemas, schemaName, decoded, false)
  }
}
