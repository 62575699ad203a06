// Defines the store's messages for callers, users and roles, which follow etcd's auth model.
//
// A request without a caller comes from a kabuki component, such as the apiserver, and has all permissions. A request
// with a caller, even an empty one, is external. While auth is enabled, it must identify a user by a token from
// `authenticate` or, if it has no token, by its client certificate. While auth is disabled, the caller's credentials
// are ignored.

/** The credentials of an external client. An empty object means an anonymous client. */
export interface StoreCaller {
  /** A token from `authenticate`. An unknown token is rejected even if the certificate is valid. */
  readonly token?: string | undefined
  /** The common name in a verified client certificate, which is used as the user name. */
  readonly commonName?: string | undefined
}

/** Any store request can identify its caller. */
export interface WithStoreCaller {
  readonly caller?: StoreCaller | undefined
}

export type StoreAccess = 'read' | 'write' | 'readwrite'

/** A permission for a key or a range. As in etcd, an `end` of one NUL means no upper bound. */
export interface StorePermission {
  readonly access: StoreAccess
  readonly key: string
  readonly end?: string | undefined
}

/**
 * A change to users or roles. Each one increments the auth revision, except for `enable` and for granting a role that
 * the user already has.
 */
export type StoreAuthChange =
  /** Requires a user named root who has the root role. */
  | { readonly type: 'enable' }
  | { readonly type: 'disable' }
  | {
      readonly type: 'addUser'
      readonly name: string
      readonly password?: string | undefined
      readonly noPassword?: boolean | undefined
    }
  | { readonly type: 'deleteUser'; readonly name: string }
  | { readonly type: 'changePassword'; readonly name: string; readonly password: string }
  | { readonly type: 'grantRole'; readonly user: string; readonly role: string }
  | { readonly type: 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly type: 'addRole'; readonly name: string }
  | { readonly type: 'deleteRole'; readonly name: string }
  | { readonly type: 'grantPermission'; readonly role: string; readonly permission: StorePermission }
  | {
      readonly type: 'revokePermission'
      readonly role: string
      readonly key: string
      readonly end?: string | undefined
    }

/** These queries are linearizable. */
export type StoreAuthQuery =
  /** Allowed for every caller. */
  | { readonly type: 'status' }
  /** Allowed for the user itself and for root. */
  | { readonly type: 'user'; readonly name: string }
  | { readonly type: 'users' }
  /** Allowed for users who have the role and for root. */
  | { readonly type: 'role'; readonly name: string }
  | { readonly type: 'roles' }

export type StoreAuthRequest = (StoreAuthChange | StoreAuthQuery) & WithStoreCaller

export interface StoreAuthResponse {
  readonly revision: number // The revision of the key space.
  readonly authRevision: number // The auth revision starts at 1.
  readonly isEnabled: boolean
  /** For a `users` query, in ascending order. */
  readonly users?: readonly string[] | undefined
  /** For a `user` query (that user's roles) and a `roles` query, in ascending order. */
  readonly roles?: readonly string[] | undefined
  /** For a `role` query, sorted by key. */
  readonly permissions?: readonly StorePermission[] | undefined
}

export interface StoreCredentials {
  readonly name: string
  readonly password: string
}

export interface StoreToken {
  readonly token: string
  readonly revision: number // The revision of the key space.
}
