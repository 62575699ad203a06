// Controller of `kabuki/actors`: an actor of a user that joins a running cluster. Its words are those of controller-runtime.
//
// Every name here is a promise for good.
// biome-ignore-all lint/suspicious/noExplicitAny: what an object holds depends on its kind, which the caller knows.

import type { Flow } from './contract.js'

/** The default export of a file that `kabuki controller add` takes. */
export const defineController = (controller: Controller): Controller => controller

export interface Controller {
  /** Lower-case letters, digits and `-`. It runs on a machine of its own, `controller-NAME`. */
  readonly name: string
  /** The kind that it looks after: `reconcile` is called for each such object that is there, changes or goes. */
  readonly for: Kind
  /** Kinds that it makes: when such an object changes or goes, `reconcile` is called for its `owner`. */
  readonly owns?: readonly Kind[]
  /** What it may do beside reading the kinds of `for` and `owns`, as in a ClusterRole. All else is forbidden. */
  readonly rules?: readonly {
    readonly apiGroups: readonly string[]
    readonly resources: readonly string[]
    readonly verbs: readonly string[]
    readonly resourceNames?: readonly string[]
  }[]
  /**
   * Makes the cluster as that object asks. It is told which object, never what happened to it, and for one object at a time. If it throws,
   * it is called again after a back-off. `requeueAfterMs` has it called again after that time on the cluster's clock, or sooner.
   */
  readonly reconcile: (ctx: ControllerContext, request: Name) => Flow<void | undefined | { readonly requeueAfterMs: number }>
}

export interface ControllerContext {
  readonly client: Client
  /** The cluster's clock, in milliseconds since 1970. */
  readonly nowMs: number
  /** From 0 up to 1, as `Math.random()`. */
  random(): number
  /** A line for the controller's log, and for the page. */
  log(text: string): void
}

/**
 * Each method is a flow: `yield* client.get(…)`. What fails throws an Error with the API's `reason`, such as `Conflict` or `Forbidden`.
 * Objects are copies, to be changed at will. The kinds of `for` and `owns` are read from a cache, which may lie behind the API, but has
 * what earlier calls of `reconcile` wrote.
 */
export interface Client {
  /** Undefined: there is no such object. */
  get(kind: Kind, name: Name): Flow<KubernetesObject | undefined>
  /** Without a namespace: of all. */
  list(kind: Kind, options?: { readonly namespace?: string | undefined; readonly labelSelector?: string }): Flow<KubernetesObject[]>
  /** `owner` becomes its controller: it is deleted with that object. */
  create(object: KubernetesObject, options?: { readonly owner?: KubernetesObject }): Flow<KubernetesObject>
  /** Server-side apply: creates it, or sets these fields, also if others have set them. It needs the verbs `create` and `patch`. */
  apply(object: KubernetesObject, options?: { readonly owner?: KubernetesObject }): Flow<KubernetesObject>
  /** Fails with `Conflict` if the object has changed since it was read. */
  update(object: KubernetesObject): Flow<KubernetesObject>
  /** The same for its `status`. It needs `update` on the resource `PLURAL/status`. */
  updateStatus(object: KubernetesObject): Flow<KubernetesObject>
  /** One that is gone already is no failure. */
  delete(object: KubernetesObject): Flow
}

/** `{ apiVersion: 'apps/v1', kind: 'Deployment' }`, built in or custom. */
export interface Kind {
  readonly apiVersion: string
  readonly kind: string
}

/** Without a namespace it is in `default`, if its kind has namespaces. */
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
