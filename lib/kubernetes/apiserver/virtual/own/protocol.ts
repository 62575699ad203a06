// Defines the messages of the control method `objects`, which an API server calls on the main thread to access actors and faults.

import type { OwnPlural } from '../../../names/index.js'
import type { ObjectMeta } from '../../../object/index.js'

export interface OwnObject {
  readonly metadata: ObjectMeta
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

/**
 * `through` is the address of the API server that sends the request. A fault that targets this server starts only after
 * the server has responded.
 */
export type OwnRequest = { readonly plural: OwnPlural } & (
  | { readonly verb: 'list'; readonly name?: string }
  | { readonly verb: 'watch'; readonly since: number }
  | { readonly verb: 'create' | 'update' | 'delete'; readonly object: OwnObject; readonly isDryRun: boolean; readonly through: string }
)

export interface OwnChange {
  /** This is absent if the object was created. */
  readonly before?: OwnObject
  /** This is absent if the object was deleted. */
  readonly after?: OwnObject
  readonly revision: number
}

export interface OwnAnswer {
  readonly revision: number
  /** A write returns exactly one object. */
  readonly items?: readonly OwnObject[]
  readonly changes?: readonly OwnChange[]
  readonly refusal?: OwnRefusal
}

export interface OwnRefusal {
  readonly reason: 'NotFound' | 'AlreadyExists' | 'Conflict' | 'Invalid' | 'Expired'
  readonly message?: string
  /** For `Invalid`: the path from the object to the field. */
  readonly path?: readonly (string | number)[]
}
