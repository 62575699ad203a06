// A `Kind` holds everything that the API server needs to know about one kind of object, as data and pure functions.
// Each kind has its own file and one line in `registry.ts`.
//
// Functions that change an object modify it in place, so the caller must own it exclusively (a freshly decoded object
// or a clone). They assume that schema validation has run, so types are correct, and nulls and unknown fields have been
// removed.
//
// The functions keep no state and take the time as an argument. `kindsForGates` passes them the cluster's `gates`.
// Without that argument they use the default gates.

import type { Feature, Gates } from '../feature-gates/index.js'
import type {
  ApiObject,
  FieldError,
  FieldSet,
  Schema,
  SchemaValidator,
  TableCell,
  TableColumn
} from '../object/index.js'

export interface Kind<T extends ApiObject = ApiObject> {
  /** The kind is served only if this feature is enabled. */
  readonly gate?: Feature
  /** Returns the data that depends on the gates, such as columns and subresources. */
  overridesForGates?(gates: Gates): Partial<Kind<T>>
  /** The gates of the cluster that serves the kind. This is absent until `withGates` has bound them. */
  readonly gates?: Gates
  readonly group: string // '' is the core group.
  readonly version: string
  readonly kind: string
  /** The kind name of a list of these objects. The default is the kind followed by `List`. */
  readonly listKind?: string
  readonly plural: string
  readonly singular: string
  readonly shortNames: readonly string[]
  readonly categories: readonly string[]
  readonly namespaced: boolean
  readonly verbs: readonly Verb[]
  readonly subresources: readonly Subresource[]
  readonly schemaName: string // The name of the OpenAPI model, such as `io.k8s.api.core.v1.Pod`.
  /**
   * Returns the schema of a kind that has no generated schema. It may refer to the generated schemas, and is built on
   * demand and cached.
   */
  readonly schema?: () => Schema
  /**
   * Returns the OpenAPI v3 schema to publish for the kind, if that has more detail than `schema`. The result is not
   * cached.
   */
  readonly openApi?: () => Readonly<Record<string, unknown>> | undefined
  /**
   * Returns a custom decoder, for a kind whose objects are not decoded like Go structs. `metadataDecoder` is the
   * standard decoder for object metadata.
   */
  decoder?(metadataDecoder: SchemaValidator): SchemaValidator
  /**
   * A string that changes whenever the schema changes, such as the UID and generation of the CRD. If it is absent, the
   * schema itself is examined, which takes 20 ms per megabyte.
   */
  readonly schemaFingerprint?: string
  /**
   * The key prefix below `/registry/`, with at most two segments, such as `pods`, `minions` or `services/specs`. For a
   * custom resource it is `GROUP/PLURAL`.
   */
  readonly storagePrefix: string
  /** Converts to and from the stored kind. If it is absent, objects are stored as they are served. */
  readonly viewOf?: KindView<T>
  /**
   * Returns upstream's error messages for a name or a `generateName` prefix. `object` is for kinds whose name rules
   * depend on other fields.
   */
  validateName(name: string, isPrefix: boolean, object: T, gates?: Gates): readonly string[]

  /** Fills in omitted fields, like upstream's versioned defaults. It runs on every decode and must be idempotent. */
  defaults(object: T, gates?: Gates): void
  /**
   * Fills in the fields that default to the current time. It runs after `defaults`, and again before validation. In an
   * update, the second call also receives `old`.
   */
  defaultTimestamps?(object: T, nowMs: number, old?: T): void
  /**
   * Runs on the stored object before a write, and fills in the defaults that an earlier version did not set. They then
   * do not count as a change.
   */
  storedDefaults?(object: T): void
  /**
   * Resets the fields that a client may not set on create, which for most kinds is the status. `beforeCreate` handles
   * the metadata.
   */
  prepareForCreate(object: T, gates?: Gates): void
  /**
   * Copies from `old` the fields that an update of the main resource may not change, which for most kinds is the
   * status.
   */
  prepareForUpdate(object: T, old: T, gates?: Gates): void
  /**
   * Copies from `old` the fields that an update of `/status` may not change. These are all fields but the status, with
   * a few exceptions that upstream makes.
   */
  prepareForStatusUpdate(object: T, old: T, nowMs: number, gates?: Gates): void
  /** Returns whether the update increments `metadata.generation`. It is absent for kinds that have no generation. */
  generationChanged?(object: T, old: T): boolean
  /** Validates the object, excluding its metadata. It runs on every write, so it must be cheap for a valid object. */
  validate(object: T, gates?: Gates): readonly FieldError[]
  /** Returns the additional errors that apply only on create. */
  validateNew?(object: T, gates?: Gates): readonly FieldError[]
  /** Returns errors for changes that are not allowed, such as changes to immutable fields. */
  validateUpdate(object: T, old: T, gates?: Gates): readonly FieldError[]
  validateStatusUpdate(object: T, old: T, gates?: Gates): readonly FieldError[]
  /** Returns all errors of a create or update in their final order and wording. */
  finalizeErrors?(errors: FieldError[]): FieldError[]
  /**
   * The fields that a `/status` request cannot write, so that its field manager does not become their owner (upstream's
   * `GetResetFields`). The default is the spec.
   */
  readonly statusResetFields?: FieldSet
  /** Like `statusResetFields`, but for requests to the main resource. The default is the status. */
  readonly resetFields?: FieldSet
  /** Allows finalizer names without a domain, either in all writes (`true`) or only in status updates. */
  readonly allowsUnqualifiedFinalizers?: true | 'status'
  /** Returns warnings for the client about an accepted object. `old` is undefined on create. */
  warnings?(object: T, old: T | undefined, gates?: Gates): readonly string[]
  /**
   * Returns warnings about a new object as the client sent it, before `prepareForCreate` changes it. `statusWarnings`
   * returns the warnings for a status update that has passed validation.
   */
  warningsBeforeCreate?(object: T, gates?: Gates): readonly string[]
  statusWarnings?(object: T, gates?: Gates): readonly string[]
  /** The warning for a client that deletes an object without specifying a propagation policy. */
  readonly orphanWarning?: string
  /** A deprecation warning that is returned with every request. */
  readonly deprecation?: string
  /** Whether PUT may create, and whether an update may leave out the resource version. */
  readonly allowCreateOnUpdate: boolean
  readonly allowUnconditionalUpdate: boolean

  /** Returns the values of the selectable fields. `metadata.name` and `metadata.namespace` are always added. */
  fields(object: T): Record<string, string>
  readonly selectableFields: readonly string[]
  /** Returns the error message for an unsupported field in a selector, if it differs from the standard message. */
  readonly unsupportedFieldMessage?: (name: string) => string
  /** A field selector may not use `metadata.namespace`, although the kind is namespaced. */
  readonly rejectsNamespaceSelector?: true

  readonly columns: readonly TableColumn[]
  /** Returns one cell per column, as `kubectl get` prints them. `nowMs` is the cluster time in Unix milliseconds. */
  cells(object: T, nowMs: number, gates?: Gates): TableCell[]
  /** Replaces `cells` in a list whose rows depend on each other. */
  cellsForList?(objects: readonly T[]): (object: ApiObject, nowMs: number) => TableCell[]

  /**
   * Returns the grace period for a deletion, given the period that the DeleteOptions requested. If it returns 0 or is
   * absent, the object is deleted immediately. This is upstream's `RESTGracefulDeleteStrategy.CheckGracefulDelete`.
   */
  graceSeconds?(object: T, requestedSeconds: number | undefined): number
  /**
   * Set for kinds that are deleted in two steps. The object is first marked as terminating, and is removed after
   * controllers have cleaned up. If this is absent, only finalizers delay a deletion.
   */
  readonly termination?: TerminationStrategy<T>
  /** A delete request returns the object instead of a Status (upstream's `ReturnDeletedObject`). */
  readonly returnsDeletedObject?: true
  /**
   * Objects of this kind have no dependents, so the garbage collector ignores them (upstream's GarbageCollectionPolicy
   * Unsupported).
   */
  readonly ownsNothing?: true
  /**
   * A deletion without a propagation policy orphans the dependents (upstream's GarbageCollectionPolicy
   * OrphanDependents).
   */
  readonly orphansDependents?: true
  readonly scale?: ScaleMapping<T>
  /** The default time to live in the store, for kinds that expire, such as events. */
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

/**
 * Serves the objects of a stored kind under another version or group. A converted object may share subtrees with the
 * input.
 */
export interface KindView<T extends ApiObject = ApiObject> {
  readonly kind: Kind
  toStored(object: T): ApiObject
  fromStored(object: ApiObject): T
  /**
   * The webhook that converts between the versions. `toStored` and `fromStored` then receive its output and turn that
   * into an object of the target kind.
   */
  readonly webhook?: ConversionWebhook
}

export interface TerminationStrategy<T extends ApiObject = ApiObject> {
  /** Updates the object to show that its deletion has started. */
  markTerminating(object: T, nowMs: number): void
  /** Returns whether anything other than `metadata.finalizers` still blocks the deletion. */
  blocksDeletion(object: T): boolean
}

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch'

export interface Subresource {
  /**
   * One of status, scale, log, binding, eviction, exec, attach, portforward, proxy, ephemeralcontainers, resize, token,
   * finalize and approval.
   */
  readonly name: string
  readonly kind: string
  readonly verbs: readonly string[]
  /**
   * Set if the subresource's kind has a different group version than the resource, such as autoscaling/v1 Scale or
   * policy/v1 Eviction.
   */
  readonly group?: string
  readonly version?: string
  /**
   * Set if the subresource just updates some fields of the object, as `status` does. The server then needs no dedicated
   * handler for it.
   */
  readonly part?: SubresourceStrategy
}

/** Defines how an update through a subresource is prepared and validated. */
export interface SubresourceStrategy {
  /** Copies from `old` the fields that this subresource may not change. */
  prepare(object: ApiObject, old: ApiObject, gates?: Gates): void
  /** Returns errors in addition to those from the kind's `validate`. */
  validate?(object: ApiObject, old: ApiObject, gates?: Gates): readonly FieldError[]
  /**
   * The fields that a field manager cannot own through this subresource, if they differ from the kind's `resetFields`.
   */
  readonly resetFields?: FieldSet
}

/** Maps a kind to the autoscaling/v1 Scale subresource. */
export interface ScaleMapping<T extends ApiObject = ApiObject> {
  /** The path of the desired replica count. The default is `spec.replicas`. */
  readonly path?: readonly string[]
  /** Returns undefined if the object does not specify a replica count. */
  specReplicas(object: T): number | undefined
  statusReplicas(object: T): number
  /** Returns the label selector as a string. The autoscaler uses it to list the pods. */
  selector(object: T): string
  setReplicas(object: T, replicas: number): void
}
