// Defines the replicated changes to users and roles, the identity of a command's caller, and the codes of auth
// failures.

import type { Permission } from './permission.js'

export type AuthChange =
  | { readonly type: 'enable' }
  | { readonly type: 'disable' }
  /** `hash` is the password hash. A user that is created without one can never have a password. */
  | { readonly type: 'addUser'; readonly name: string; readonly hash?: string | undefined }
  | { readonly type: 'deleteUser'; readonly name: string }
  | { readonly type: 'changePassword'; readonly name: string; readonly hash: string }
  | { readonly type: 'grantRole'; readonly user: string; readonly role: string }
  | { readonly type: 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly type: 'addRole'; readonly name: string }
  | { readonly type: 'deleteRole'; readonly name: string }
  | { readonly type: 'grantPermission'; readonly role: string; readonly permission: Permission }
  | {
      readonly type: 'revokePermission'
      readonly role: string
      readonly key: string
      readonly end?: string | undefined
    }
  /**
   * Records that a password was verified at `authRevision`. This does not change the auth state, because each member
   * stores tokens itself and expires them by its own clock.
   */
  | { readonly type: 'authenticate'; readonly user: string; readonly token: string; readonly authRevision: number }

/**
 * The user who made a request, and the auth revision at that time. An unauthenticated caller is `anonymous`, with
 * revision 0.
 */
export interface Caller {
  readonly user: string
  readonly authRevision: number
}

export const anonymous: Caller = { user: '', authRevision: 0 }

/** The name of both the user and the role that have all permissions. */
export const rootName = 'root'

export type AuthFailureCode =
  | 'rootUserNotFound'
  | 'rootRoleNotGranted'
  | 'userExists'
  | 'userEmpty'
  | 'userNotFound'
  | 'roleExists'
  | 'roleEmpty'
  | 'roleNotFound'
  | 'roleNotGranted'
  | 'authFailed'
  | 'permissionNotGranted'
  | 'permissionDenied'
  | 'authNotEnabled'
  | 'authRevisionOld'
  | 'invalidAuthManagement'
  | 'tooManyOfAuth'
