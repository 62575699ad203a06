// Plugin: one admission plugin: what it looks at, as data, and what it does there.
//
// A plugin is one file and one line in `plugins.ts`. It refuses by throwing a Status, and may wait: then it is a flow. What it has to write
// or to compare itself is a `TxnPart`: it goes with the object, in the same transaction, so that nothing is counted or taken twice.

import type { Flow, Joins } from '../../../runtime/actor/index.js'
import type { StoreCompare, StoreKeyValue, StoreOp } from '../../../store/storage/index.js'
import type { Feature } from '../../gates/index.js'
import type { ApiObject, DeleteOptions } from '../../object/index.js'
import type { Scheme } from '../apply/versions.js'
import type { Authorizing } from '../authorization/authorizer.js'
import type { Call } from '../request/call.js'
import type { KeyedQueue } from '../storage/keyed-queue.js'
import type { ServiceRanges } from './services/addresses.js'

export type Operation = 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT'

/** What is to happen, as a plugin sees it. Who asks, for what and with which query is the call's. */
export interface Admission {
  readonly operation: Operation
  readonly call: Call
  /** As it is to be; `admit` may change it. Undefined: it is deleted. Of a subresource with a kind of its own it is that: a Binding, an Eviction. */
  readonly object: ApiObject | undefined
  /** As it is, of an update or a deletion; not to be changed. */
  readonly old: ApiObject | undefined
  readonly dryRun: boolean
  readonly options?: DeleteOptions
}

/** What a plugin is handed (upstream's plugin initializer). It has no store client: a plugin writes only by its `txnPart`. */
export interface PluginContext extends Scheme {
  readonly authorization: Authorizing
  readonly keyedQueue: KeyedQueue
  readonly joins: Joins
  readonly ranges: ServiceRanges
  /** The limit for the whole cluster. */
  readonly podsMax: number
  /** The server has a key to sign the tokens of service accounts with. */
  readonly mountsTokens: boolean
  /** The server runs alone, and does not do the work of upstream's controllers. */
  readonly isPlain: boolean
}

export type Admitted = void | undefined | 'again'

export interface Plugin {
  readonly name: string // Upstream's.
  /** It takes part only where it is asked for by name. */
  readonly isOptional?: true
  /** It takes part only while this gate is open. */
  readonly gate?: Feature
  readonly handles: readonly Handled[]
  /**
   * Fills in and refuses, before the object is validated. `again`: it changed what others go by, so that all plugins are asked once more, and
   * not a third time.
   */
  admit?(context: PluginContext, admission: Admission): Flow<Admitted> | Admitted
  /** Picks what no other object may have, before `validate` sees the object; asked anew at each attempt. Answers a copy, or undefined. */
  allocate?(context: PluginContext, admission: Admission): Flow<ApiObject | undefined>
  /** Refuses, after the object was found valid. It changes nothing. */
  validate?(context: PluginContext, admission: Admission): Flow<void> | void
  /** What goes along with the write; asked anew at each attempt. Of an object that goes away `object` is undefined. */
  txnPart?(context: PluginContext, admission: Admission): Flow<TxnPart | undefined> | TxnPart | undefined
}

export interface Handled {
  readonly operations: readonly Operation[]
  /** `''` is the core group. Absent: every group. */
  readonly group?: string
  /** `pods`, `pods/binding`; `*`: every resource, but no subresource; `**`: all there is. */
  readonly resources: readonly string[]
  /** Only kinds that live in namespaces. */
  readonly namespaced?: true
  /** Only kinds that came while the server runs. */
  readonly custom?: true
}

/** What a plugin adds to the transaction that writes an object. */
export interface TxnPart {
  readonly compares: readonly StoreCompare[]
  readonly ops: readonly StoreOp[]
  /** Keys it is told of if the transaction is refused. */
  readonly keys: readonly string[]
  /** To be written instead of the object given: a copy with what this attempt fills in. */
  readonly object?: ApiObject
  /** The transaction was refused; `found` are the states of its keys. Throws if another attempt cannot help, or if this was the last. */
  refused?(found: readonly (StoreKeyValue | undefined)[], isLast: boolean): void
  /** The attempt is over, however it went; `revision`: of what was written, if it is known to have been. */
  settled?(revision: number | undefined): void
}
