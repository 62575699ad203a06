// Kind: everything the API server has to know of one kind of object, as data and pure functions.
//
// A kind is one file and one line in `index.ts`. Functions that change an object change the one they are given: its caller
// owns it (a fresh decode or a clone), nothing else may hold it. They assume the schema walk has been here: types are right,
// nulls and unknown fields are gone. They keep no state and take time as an argument. `kindsWith` passes them the cluster's `gates`;
// without that argument they go by the default ones.

import type { Feature, Gates } from '../gates/index.js'
import type { ApiObject, FieldError, FieldSet, Schema, TableCell, TableColumn, Validate } from '../object/index.js'

export interface Kind<T extends ApiObject = ApiObject> {
  /** It is served only by clusters that have this feature. */
  readonly gate?: Feature
  /** Returns the data that depends on the gates, such as columns and subresources. */
  varies?(gates: Gates): Partial<Kind<T>>
  /** Those of the cluster that serves it. A definition has none. */
  readonly gates?: Gates
  readonly group: string // '' is the core group.
  readonly version: string
  readonly kind: string
  /** What a list of them calls itself. Absent: the kind with `List` after it. */
  readonly listKind?: string
  readonly plural: string
  readonly singular: string
  readonly shortNames: readonly string[]
  readonly categories: readonly string[]
  readonly namespaced: boolean
  readonly verbs: readonly Verb[]
  readonly subresources: readonly Subresource[]
  readonly schemaName: string // `io.k8s.api.core.v1.Pod`
  /** For a kind that is not in the generated schemas: its own schema, which may refer to them. It is built on demand and cached. */
  readonly schema?: () => Schema
  /** How OpenAPI documents state such a kind, in the words of version 3, if that is more than its schema says. Asked for each time. */
  readonly openApi?: () => Readonly<Record<string, unknown>> | undefined
  /** How its objects are read, if not as Go reads structs. `ofMetadata`: how the metadata of every object is. */
  decoder?(ofMetadata: Validate): Validate
  /**
   * Another text whenever the schema is another, such as uid and generation of what defines the kind. Absent: the schema itself is looked at,
   * which takes 20 ms a megabyte.
   */
  readonly edition?: string
  /** Where objects are stored, below `/registry/`, in at most two parts: `pods`, `minions`, `services/specs`; of a custom kind `GROUP/PLURAL`. */
  readonly storedUnder: string
  /** Absent: objects are stored as they are served. */
  readonly viewOf?: View<T>
  /** Faults of a name, or of a generateName's prefix; in upstream's words. `object`: whose name it is, where that counts. */
  nameFaults(name: string, isPrefix: boolean, object: T, gates?: Gates): readonly string[]

  /** Fills in what the user left out, as upstream's versioned defaults do. Idempotent; run on every decode. */
  defaults(object: T, gates?: Gates): void
  /** Fills in the defaults that are the current time. Run after `defaults`, and again before validation, then with `old` for an update. */
  stamp?(object: T, nowMs: number, old?: T): void
  /** Fills in the defaults that an object stored by an earlier version lacks, before a write, so that they do not count as a change. */
  storedDefaults?(object: T): void
  /** Resets what a client may not set at creation (status, for most). Metadata is `beforeCreate`'s. */
  prepareForCreate(object: T, gates?: Gates): void
  /** Carries over from `old` what an update of the main resource may not change (status, for most). */
  prepareForUpdate(object: T, old: T, gates?: Gates): void
  /** The same for `/status`: everything but status and what upstream lets through comes from `old`. */
  prepareForStatusUpdate(object: T, old: T, nowMs: number, gates?: Gates): void
  /** Whether the change from `old` is one `metadata.generation` counts. Absent: this kind has no generation. */
  generationChanged?(object: T, old: T): boolean
  /** Faults of any state of the object, metadata excluded. Run on every write: an object that is right must cost little. */
  validate(object: T, gates?: Gates): readonly FieldError[]
  /** Faults of a new object beyond those. */
  validateNew?(object: T, gates?: Gates): readonly FieldError[]
  /** Faults of a change: what may not change, or not so. */
  validateUpdate(object: T, old: T, gates?: Gates): readonly FieldError[]
  validateStatusUpdate(object: T, old: T, gates?: Gates): readonly FieldError[]
  /** Returns all errors of a create or update in their final order and wording. */
  reported?(errors: FieldError[]): FieldError[]
  /** What an applier does not come to own, since a request of that subresource cannot write it (upstream's GetResetFields). Absent: the spec. */
  readonly statusResets?: FieldSet
  /** The same of a request of the object itself. Absent: the status. */
  readonly resets?: FieldSet
  /** Finalizers need no domain in their names: in any write, or only in one of the status. */
  readonly anyFinalizer?: true | 'status'
  /** What whoever writes the object should know though it is accepted. `old`: undefined for a new object. */
  warnings?(object: T, old: T | undefined, gates?: Gates): readonly string[]
  /** The same of a new object before `prepareForCreate` has changed it, and of a status that is written. */
  sentWarnings?(object: T, gates?: Gates): readonly string[]
  statusWarnings?(object: T, gates?: Gates): readonly string[]
  /** Told to who deletes one without a word of its dependents. */
  readonly orphanWarning?: string
  /** Why to use another kind instead: told with every request. */
  readonly deprecation?: string
  /** Whether PUT may create, and whether an update may leave out the resource version. */
  readonly allowCreateOnUpdate: boolean
  readonly allowUnconditionalUpdate: boolean

  /** Values of the selectable fields; `metadata.name` and `metadata.namespace` are always there. */
  fields(object: T): Record<string, string>
  readonly selectableFields: readonly string[]
  /** How others are refused, if not as most kinds refuse them. */
  readonly fieldRefusal?: (name: string) => string
  /** A selector may not name `metadata.namespace`, although its objects are in namespaces. */
  readonly refusesNamespaceField?: true

  readonly columns: readonly TableColumn[]
  /** One cell a column, as kubectl get prints them. `nowMs`: the cluster's clock, Unix milliseconds. */
  cells(object: T, nowMs: number, gates?: Gates): TableCell[]
  /** Replaces `cells` in a list whose rows depend on each other. */
  cellsAmong?(objects: readonly T[]): (object: ApiObject, nowMs: number) => TableCell[]

  /**
   * Graceful deletion: the seconds to wait, given what the DeleteOptions asked for. 0 deletes at once. Absent: always at once.
   * Upstream's RESTGracefulDeleteStrategy.CheckGracefulDelete.
   */
  graceSeconds?(object: T, requestedSeconds: number | undefined): number
  /** Its end has two steps: it is marked, others tidy up, and it goes when nothing holds it any more. Absent: only finalizers hold it. */
  readonly ending?: Ending<T>
  /** A deletion is answered with the object, not with a Status (upstream's ReturnDeletedObject). */
  readonly answersDeleted?: true
  /** Nothing is owned by it: the garbage collector never looks at it (upstream's GarbageCollectionPolicy Unsupported). */
  readonly ownsNothing?: true
  /** Who deletes it without a word of its dependents leaves them behind (upstream's GarbageCollectionPolicy OrphanDependents). */
  readonly orphansDependents?: true
  readonly scale?: ScaleMapping<T>
  /** Events expire: their storage's time to live, unless configured otherwise. */
  readonly ttlSeconds?: number
}

export interface ConversionWebhook {
  readonly clientConfig?: {
    readonly url?: string
    readonly service?: { readonly name?: string; readonly namespace?: string; readonly path?: string; port?: number }
    readonly caBundle?: string
  }
  readonly conversionReviewVersions?: readonly string[]
}

/** A kind of another version or group that shows the objects of a stored one. Results may share parts with the object given. */
export interface View<T extends ApiObject = ApiObject> {
  readonly kind: Kind
  toStored(object: T): ApiObject
  fromStored(object: ApiObject): T
  /** Who converts between the versions. What is above gets what he gave, and makes it one of the kind. */
  readonly webhook?: ConversionWebhook
}

export interface Ending<T extends ApiObject = ApiObject> {
  /** The deletion has begun: changes what the object says of itself. */
  begin(object: T, nowMs: number): void
  /** Something beside the metadata's finalizers holds it. */
  isHeld(object: T): boolean
}

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch'

export interface Subresource {
  readonly name: string // status, scale, log, binding, eviction, exec, attach, portforward, proxy, ephemeralcontainers, resize, token, finalize, approval
  readonly kind: string
  readonly verbs: readonly string[]
  /** Where the kind is of another group version than its resource: Scale of autoscaling/v1, Eviction of policy/v1. */
  readonly group?: string
  readonly version?: string
  /** It changes a part of its object, as `status` does: the server needs no handler of its own for it. */
  readonly part?: Part
}

/** What an update through a subresource does to an object. */
export interface Part {
  /** Carries over from `old` what may not be changed this way. */
  prepare(object: ApiObject, old: ApiObject, gates?: Gates): void
  /** Returns the faults beyond those that the kind's `validate` finds. */
  validate?(object: ApiObject, old: ApiObject, gates?: Gates): readonly FieldError[]
  /** The fields that nobody comes to own this way, if they differ from the kind's `resets`. */
  readonly resets?: FieldSet
}

/** How a kind is seen through autoscaling/v1 Scale. */
export interface ScaleMapping<T extends ApiObject = ApiObject> {
  /** Where their number is kept. Absent: in `spec.replicas`. */
  readonly path?: readonly string[]
  /** Undefined: the object does not say. */
  specReplicas(object: T): number | undefined
  statusReplicas(object: T): number
  /** Label selector in string form; what the autoscaler lists pods with. */
  selector(object: T): string
  setReplicas(object: T, replicas: number): void
}
