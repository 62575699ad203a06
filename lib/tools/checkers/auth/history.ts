// An auth history records the requests to a store with access control, who sent each one, and its outcome.

import type { Outcome } from '../../../runtime/actor/index.js'
import type { StoreAuthChange, StoreAuthQuery, StorePermission } from '../../../store/storage/index.js'

/**
 * The identity of a caller. A caller with neither field is anonymous. With only `user` it authenticates by certificate,
 * and with `login` by the token from that login.
 */
export interface AuthCaller {
  readonly user?: string | undefined
  /** The id of the login operation. */
  readonly login?: number | undefined
}

interface AuthInvocation {
  readonly client: string
  readonly to: string
  /** This is absent for a request from one of the store's own components, which may do anything. */
  readonly caller?: AuthCaller | undefined
  readonly invokedUs: number
  /** This is Infinity if the operation is indeterminate or got no response. */
  returnedUs: number
}

/** A permission that an operation requires on a whole key range. */
export interface RequiredPermission {
  readonly access: 'read' | 'write'
  readonly key: string
  /**
   * The end of the range, as in an etcd request. If it is absent, the range is the single key. A single NUL character
   * means no upper bound.
   */
  readonly end?: string | undefined
}

/**
 * The response to a request about users and roles. It holds the auth revision, whether auth was enabled, and the
 * requested data.
 */
export interface AuthAdminResponse {
  readonly revision: number // The revision of the key-value store.
  readonly authRevision: number
  readonly isEnabled: boolean
  readonly users?: readonly string[] | undefined
  readonly roles?: readonly string[] | undefined
  readonly permissions?: readonly StorePermission[] | undefined
}

/** The response to a key operation. It holds the store's revision, and whether this request created that revision. */
export interface AuthAccessResponse {
  readonly revision: number
  readonly wrote: boolean
}

export type AuthOperation = AuthInvocation &
  (
    | { readonly kind: 'change'; readonly change: StoreAuthChange; outcome: Outcome<AuthAdminResponse> | undefined }
    | { readonly kind: 'query'; readonly query: StoreAuthQuery; outcome: Outcome<AuthAdminResponse> | undefined }
    | {
        readonly kind: 'login'
        readonly id: number
        readonly name: string
        readonly password: string
        outcome: Outcome<object> | undefined
      }
    /** Key operations: a transaction, a linearizable read or a serializable read. */
    | {
        readonly kind: 'write' | 'read' | 'staleRead'
        readonly needs: readonly RequiredPermission[]
        outcome: Outcome<AuthAccessResponse> | undefined
      }
  )
export type AuthChangeOperation = AuthOperation & { readonly kind: 'change' }
export type AuthQueryOperation = AuthOperation & { readonly kind: 'query' }
export type AuthLogin = AuthOperation & { readonly kind: 'login' }
export type AuthAccess = AuthOperation & { readonly kind: 'write' | 'read' | 'staleRead' }

export interface AuthHistory {
  readonly kind: 'auth'
  readonly operations: readonly AuthOperation[]
  /** Whether changes to unrelated users and roles were omitted. */
  readonly partial?: boolean | undefined
}

/** Returns the error code if the operation was definitely rejected, and so had no effect. */
export function rejectionCodeOf({ outcome }: AuthOperation): string | undefined {
  return outcome?.ok === false && outcome.error.definite ? outcome.error.code : undefined
}

export const isAuthOperationIndeterminate = ({ outcome }: AuthOperation): boolean =>
  outcome === undefined || (!outcome.ok && !outcome.error.definite)
