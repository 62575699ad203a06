// Defines the messages of the control method `objects`, which an API server calls on the main thread to access actors
// and faults.

import type { ActorInspection } from '../../../../runtime/actor/index.js'
import type { KabukiPlural } from '../../../names/index.js'
import type { ObjectMeta } from '../../../object/index.js'

export interface KabukiObject {
  readonly metadata: ObjectMeta
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

/**
 * `through` is the address of the API server that sends the request. A fault that targets this server starts only after
 * the server has responded.
 */
export type KabukiApiRequest = { readonly plural: KabukiPlural } & (
  | { readonly verb: 'list'; readonly name?: string; readonly inspects?: boolean }
  | { readonly verb: 'watch'; readonly since: number }
  | {
      readonly verb: 'create' | 'update' | 'delete'
      readonly object: KabukiObject
      readonly isDryRun: boolean
      readonly through: string
    }
)

export interface KabukiObjectChange {
  /** This is absent if the object was created. */
  readonly before?: KabukiObject
  /** This is absent if the object was deleted. */
  readonly after?: KabukiObject
  readonly revision: number
}

export interface KabukiApiResponse {
  readonly revision: number
  /** A write returns exactly one object. */
  readonly items?: readonly KabukiObject[]
  /** What the named actor is doing, if the request asks for it and the actor's thread responds. */
  readonly inspection?: ActorInspection | undefined
  readonly changes?: readonly KabukiObjectChange[]
  readonly refusal?: KabukiApiRejection
}

export interface KabukiApiRejection {
  readonly reason: 'NotFound' | 'AlreadyExists' | 'Conflict' | 'Invalid' | 'Expired'
  readonly message?: string
  /** For `Invalid`: the path from the object to the field. */
  readonly path?: readonly (string | number)[]
}
