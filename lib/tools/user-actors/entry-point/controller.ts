// The controller types of `kabuki/actors`. A controller is a user's actor that joins a running cluster. The terms
// follow controller-runtime, and every name here must stay compatible.
// biome-ignore-all lint/suspicious/noExplicitAny: what an object holds depends on its kind, which the caller knows.

import type { Flow } from './public-actor-api.js'

/** Defines a controller. Make it the default export of the file that you pass to `kabuki controller add`. */
export const defineController = (controller: Controller): Controller => controller

export interface Controller {
  /** Lower-case letters, digits and `-`. The controller runs on its own machine, `controller-NAME`. */
  readonly name: string
  /**
   * The kind to reconcile. `reconcile` is called for each existing object, and whenever one is created, changed or
   * deleted.
   */
  readonly for: Kind
  /**
   * The kinds that the controller creates. When such an object changes or is deleted, `reconcile` is called for its
   * `owner`.
   */
  readonly owns?: readonly Kind[]
  /**
   * The controller's permissions, as ClusterRole rules. It can always read the kinds in `for` and `owns`. Everything
   * else is forbidden.
   */
  readonly rules?: readonly {
    readonly apiGroups: readonly string[]
    readonly resources: readonly string[]
    readonly verbs: readonly string[]
    readonly resourceNames?: readonly string[]
  }[]
  /**
   * Brings the cluster to the state that the object specifies. It gets the object's name, not the event, and handles
   * one object at a time. If it throws, it is retried after a back-off. Return `requeueAfterMs` to be called again
   * within that time on the cluster's clock.
   */
  readonly reconcile: (
    ctx: ControllerContext,
    request: Name
  ) => Flow<void | undefined | { readonly requeueAfterMs: number }>
}

export interface ControllerContext {
  readonly client: Client
  /** The cluster's clock, in milliseconds since 1970. */
  readonly nowMs: number
  /** Returns a number from 0 to less than 1, like `Math.random()`. */
  random(): number
  /** Writes a line to the controller's log, which the dashboard also shows. */
  log(text: string): void
}

/**
 * Each method is a flow: `yield* client.get(…)`. A failure throws an Error with the API's `reason`, such as `Conflict`
 * or `Forbidden`. Returned objects are copies that you may modify. The kinds in `for` and `owns` are read from a cache,
 * which may lag behind the API but includes the writes of earlier `reconcile` calls.
 */
export interface Client {
  /** Returns undefined if the object does not exist. */
  get(kind: Kind, name: Name): Flow<KubernetesObject | undefined>
  /** Lists objects in all namespaces unless you specify one. */
  list(
    kind: Kind,
    options?: { readonly namespace?: string | undefined; readonly labelSelector?: string }
  ): Flow<KubernetesObject[]>
  /** `owner` becomes the new object's controller, so the object is deleted along with it. */
  create(object: KubernetesObject, options?: { readonly owner?: KubernetesObject }): Flow<KubernetesObject>
  /**
   * Server-side apply: creates the object or sets these fields, overriding other managers. It needs the verbs `create`
   * and `patch`.
   */
  apply(object: KubernetesObject, options?: { readonly owner?: KubernetesObject }): Flow<KubernetesObject>
  /** Fails with `Conflict` if the object has changed since it was read. */
  update(object: KubernetesObject): Flow<KubernetesObject>
  /** Like `update`, but for `status`. It needs the verb `update` on the resource `PLURAL/status`. */
  updateStatus(object: KubernetesObject): Flow<KubernetesObject>
  /** Succeeds if the object is already gone. */
  delete(object: KubernetesObject): Flow
}

/** A built-in or custom kind, such as `{ apiVersion: 'apps/v1', kind: 'Deployment' }`. */
export interface Kind {
  readonly apiVersion: string
  readonly kind: string
}

/** For namespaced kinds, `namespace` defaults to `default`. */
export interface Name {
  readonly namespace?: string | undefined
  readonly name: string
}

export interface KubernetesObject {
  apiVersion: string
  kind: string
  metadata: { name?: string; namespace?: string | undefined; [field: string]: any }
  [field: string]: any
}
