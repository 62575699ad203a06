// Defines an admission plugin, which declares the requests that it handles and has a hook for each phase.
//
// Each plugin has one file and one line in `plugins.ts`. A hook rejects a request by throwing a `StatusError`, and
// returns a flow if it needs to wait. A plugin's own writes and comparisons form a `TxnPart`. They commit in the same
// transaction as the object, so nothing is counted or allocated twice.

import type { Flow, ParallelFlows } from '../../../runtime/actor/index.js'
import type { StoreCompare, StoreKeyValue, StoreOp } from '../../../store/storage/index.js'
import type { Feature } from '../../feature-gates/index.js'
import type { ApiObject, DeleteOptions } from '../../object/index.js'
import type { Scheme } from '../apply/cross-version-ownership.js'
import type { AuthorizationContext } from '../authorization/authorizer.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { KeyedQueue } from '../storage/queue-writes-to-shared-objects.js'
import type { ServiceRanges } from './services/look-up-ranges-and-ips.js'
import type { WebhookRejections } from './webhooks/track-rejections.js'

export type Operation = 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT'

/** A request as a plugin sees it. `call` holds the user, the target and the query. */
export interface Admission {
  readonly operation: Operation
  readonly call: ResourceCall
  /**
   * The new object, which `admit` may mutate. It is undefined for a deletion. A subresource may have its own kind, such
   * as Binding or Eviction.
   */
  readonly object: ApiObject | undefined
  /** The existing object in an update or a deletion. It must not be mutated. */
  readonly old: ApiObject | undefined
  readonly dryRun: boolean
  readonly options?: DeleteOptions
}

/**
 * The dependencies of a plugin (upstream's plugin initializer). There is no store client, because a plugin may only
 * write through `txnPart`.
 */
export interface PluginContext extends Scheme {
  readonly authorization: AuthorizationContext
  readonly keyedQueue: KeyedQueue
  readonly joins: ParallelFlows
  readonly ranges: ServiceRanges
  readonly webhookRejections: WebhookRejections
  readonly metrics: {
    recordWebhookTime(target: ResourceCall['target'], startMs: number, endMs: number): void
    recordClientRequest(method: string, host: string, status: number | undefined): void
  }
  /** The maximum number of pods in the whole cluster. */
  readonly podsMax: number
  /** The server has a key to sign the tokens of service accounts with. */
  readonly mountsTokens: boolean
  /** The server runs alone, and does not do the work of upstream's controllers. */
  readonly isPlain: boolean
}

export type AdmitResult = void | undefined | 'again'

export interface AdmissionPlugin {
  readonly name: string // The plugin's name, as in upstream.
  /** An optional plugin only runs if it is enabled by name. */
  readonly isOptional?: true
  /** The plugin only runs if this feature gate is enabled. */
  readonly gate?: Feature
  readonly handles: readonly PluginMatchRule[]
  /**
   * Mutates or rejects the object before validation. Returns 'again' if it changed something that other plugins depend
   * on. All plugins then run a second time, but never a third.
   */
  admit?(context: PluginContext, admission: Admission): Flow<AdmitResult> | AdmitResult
  /**
   * Allocates values that must be unique among objects. It runs before `validate` on every attempt, and returns an
   * updated copy of the object or undefined.
   */
  allocate?(context: PluginContext, admission: Admission): Flow<ApiObject | undefined>
  /** May reject the request after the object has passed validation. It must not mutate the object. */
  validate?(context: PluginContext, admission: Admission): Flow<void> | void
  /**
   * Returns the plugin's additions to the write transaction. It runs on every attempt. `object` is undefined if the
   * object is being removed.
   */
  txnPart?(context: PluginContext, admission: Admission): Flow<TxnPart | undefined> | TxnPart | undefined
}

export interface PluginMatchRule {
  readonly operations: readonly Operation[]
  /** The API group, where `''` is the core group. If it is absent, all groups match. */
  readonly group?: string
  /**
   * Resources such as `pods` or `pods/binding`. `*` matches all resources but no subresources, and `**` matches both.
   */
  readonly resources: readonly string[]
  /** Restricts the rule to namespaced kinds. */
  readonly namespaced?: true
  /** Restricts the rule to custom resources. */
  readonly custom?: true
}

/** The comparisons and writes that a plugin adds to the transaction that writes an object. */
export interface TxnPart {
  readonly compares: readonly StoreCompare[]
  readonly ops: readonly StoreOp[]
  /** The keys whose current values are passed to `onConflict` if the transaction fails. */
  readonly keys: readonly string[]
  /** A copy of the object with this attempt's changes, which is written instead of the original. */
  readonly object?: ApiObject
  /**
   * Called with the current values of `keys` if the transaction's comparisons fail. Throws if a retry cannot help, or
   * if this was the last attempt.
   */
  onConflict?(current: readonly (StoreKeyValue | undefined)[], isLast: boolean): void
  /** Called when the attempt ends, whatever its outcome. `revision` is set if the write is known to have succeeded. */
  onSettled?(revision: number | undefined): void
}
