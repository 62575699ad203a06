// Protocol: what an apiserver asks the main thread about actors and faults, by the control method `objects`.

import type { OwnPlural } from '../../../names/index.js'
import type { ObjectMeta } from '../../../object/index.js'

export interface OwnObject {
  readonly metadata: ObjectMeta
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

/** `through`: the address of the apiserver that asks. A fault that hits it begins only after its answer. */
export type OwnRequest = { readonly plural: OwnPlural } & (
  | { readonly verb: 'list'; readonly name?: string }
  | { readonly verb: 'watch'; readonly since: number }
  | { readonly verb: 'create' | 'update' | 'delete'; readonly object: OwnObject; readonly isDryRun: boolean; readonly through: string }
)

export interface OwnChange {
  /** Absent: it is new. */
  readonly before?: OwnObject
  /** Absent: it is gone. */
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
