// Checks that a caller has the permissions that a command requires. It follows etcd's authApplierV3
// (server/etcdserver/apply/apply_auth.go). As in later 3.5 patch releases, nested transactions are checked too, and a
// put in a transaction gets the same checks as a standalone put.

import { unreachable } from '../../runtime/std/index.js'
import type { Auth, AuthFailureCode, Caller } from '../auth/index.js'
import type { Command, Delete, Op, Put, Txn } from './command.js'
import { type Failure, failed } from './key-value.js'
import type { Leases } from './lease.js'

interface AuthorizationState {
  readonly auth: Auth
  readonly leases: Leases
}

/** Returns a failure if the caller may not run the command. Call this only while auth is enabled. */
export function checkCommandAccess(store: AuthorizationState, caller: Caller, command: Command): Failure | undefined {
  const code = findAccessError(store, caller, command)
  return code === undefined ? undefined : failed(code)
}

function findAccessError(store: AuthorizationState, caller: Caller, command: Command): AuthFailureCode | undefined {
  switch (command.type) {
    case 'put':
    case 'delete':
    case 'txn':
      return checkOpAccess(store, caller, command)
    case 'leaseGrant':
      return caller.user === '' ? 'userEmpty' : undefined
    case 'leaseRevoke':
      return caller.user === '' ? 'userEmpty' : checkLeaseAccess(store, caller, command.id, 'write')
    case 'auth':
      return command.change.type === 'authenticate' ? undefined : store.auth.checkAdmin(caller)
    case 'compact':
    case 'alarm':
    case 'leaseCheckpoint':
      return store.auth.checkAdmin(caller)
    default:
      return unreachable(command)
  }
}

/** Checks all compares and both branches. An empty transaction needs no permission, as in etcd. */
export function checkTxnAccess(
  store: AuthorizationState,
  caller: Caller,
  { compares, success, failure }: Txn
): AuthFailureCode | undefined {
  for (const compare of compares) {
    const error = store.auth.checkKeyAccess(caller, compare, 'read')
    if (error !== undefined) return error
  }
  for (const ops of [success, failure]) {
    for (const op of ops) {
      const error = checkOpAccess(store, caller, op)
      if (error !== undefined) return error
    }
  }
  return undefined
}

function checkOpAccess(store: AuthorizationState, caller: Caller, op: Op): AuthFailureCode | undefined {
  switch (op.type) {
    case 'put':
      return checkPutAccess(store, caller, op)
    case 'delete':
      return checkDeleteAccess(store, caller, op)
    case 'range':
      return store.auth.checkKeyAccess(caller, op, 'read')
    case 'txn':
      return checkTxnAccess(store, caller, op)
    default:
      return unreachable(op)
  }
}

/** A caller may attach a key only to a lease that it could also revoke, because the key is deleted with the lease. */
function checkPutAccess(
  store: AuthorizationState,
  caller: Caller,
  { key, lease = 0, prevKv }: Put
): AuthFailureCode | undefined {
  const error =
    store.auth.checkKeyAccess(caller, { key }, 'write') ??
    (lease === 0 ? undefined : checkLeaseAccess(store, caller, lease, 'write'))
  return error ?? (prevKv === true ? store.auth.checkKeyAccess(caller, { key }, 'read') : undefined)
}

const checkDeleteAccess = (
  { auth }: AuthorizationState,
  caller: Caller,
  { key, end, prevKv }: Delete
): AuthFailureCode | undefined =>
  auth.checkKeyAccess(caller, { key, end }, 'write') ??
  (prevKv === true ? auth.checkKeyAccess(caller, { key, end }, 'read') : undefined)

/** Checks all the lease's keys. Root may use any lease, and anybody may use one that has no keys or does not exist. */
export function checkLeaseAccess(
  { auth, leases }: AuthorizationState,
  caller: Caller,
  id: number,
  access: 'read' | 'write'
): AuthFailureCode | undefined {
  if (auth.checkAdmin(caller) === undefined) return undefined
  for (const key of leases.get(id)?.keys ?? []) {
    const error = auth.checkKeyAccess(caller, { key }, access)
    if (error !== undefined) return error
  }
  return undefined
}
