// Checks that a caller has the permissions that a command requires. It follows etcd's authApplierV3
// (server/etcdserver/apply/apply_auth.go). As in later 3.5 patch releases, nested transactions are checked too, and a
// put in a transaction gets the same checks as a standalone put.

import { unreachable } from '../../runtime/std/index.js'
import type { Auth, AuthFailureCode, Caller } from '../auth/index.js'
import type { Command, Delete, Op, Put, Txn } from './command.js'
import { type Failure, failed } from './key-value.js'
import type { Leases } from './lease.js'

interface Guarded {
  readonly auth: Auth
  readonly leases: Leases
}

/** Returns a failure if the caller may not run the command. Call this only while auth is enabled. */
export function misfitOfCaller(store: Guarded, caller: Caller, command: Command): Failure | undefined {
  const code = misfitOf(store, caller, command)
  return code === undefined ? undefined : failed(code)
}

function misfitOf(store: Guarded, caller: Caller, command: Command): AuthFailureCode | undefined {
  switch (command.type) {
    case 'put':
    case 'delete':
    case 'txn':
      return misfitOfOp(store, caller, command)
    case 'leaseGrant':
      return caller.user === '' ? 'userEmpty' : undefined
    case 'leaseRevoke':
      return caller.user === '' ? 'userEmpty' : misfitOfLease(store, caller, command.id, 'write')
    case 'auth':
      return command.change.type === 'authenticate' ? undefined : store.auth.misfitOfRoot(caller)
    case 'compact':
    case 'alarm':
    case 'leaseCheckpoint':
      return store.auth.misfitOfRoot(caller)
    default:
      return unreachable(command)
  }
}

/** Checks all compares and both branches. An empty transaction needs no permission, as in etcd. */
export function misfitOfTxnAccess(store: Guarded, caller: Caller, { compares, success, failure }: Txn): AuthFailureCode | undefined {
  for (const compare of compares) {
    const misfit = store.auth.misfitOfKeys(caller, compare, 'read')
    if (misfit !== undefined) return misfit
  }
  for (const ops of [success, failure]) {
    for (const op of ops) {
      const misfit = misfitOfOp(store, caller, op)
      if (misfit !== undefined) return misfit
    }
  }
  return undefined
}

function misfitOfOp(store: Guarded, caller: Caller, op: Op): AuthFailureCode | undefined {
  switch (op.type) {
    case 'put':
      return misfitOfPut(store, caller, op)
    case 'delete':
      return misfitOfDelete(store, caller, op)
    case 'range':
      return store.auth.misfitOfKeys(caller, op, 'read')
    case 'txn':
      return misfitOfTxnAccess(store, caller, op)
    default:
      return unreachable(op)
  }
}

/** A caller may attach a key only to a lease that it could also revoke, because the key is deleted with the lease. */
function misfitOfPut(store: Guarded, caller: Caller, { key, lease = 0, prevKv }: Put): AuthFailureCode | undefined {
  const misfit =
    store.auth.misfitOfKeys(caller, { key }, 'write') ?? (lease === 0 ? undefined : misfitOfLease(store, caller, lease, 'write'))
  return misfit ?? (prevKv === true ? store.auth.misfitOfKeys(caller, { key }, 'read') : undefined)
}

const misfitOfDelete = ({ auth }: Guarded, caller: Caller, { key, end, prevKv }: Delete): AuthFailureCode | undefined =>
  auth.misfitOfKeys(caller, { key, end }, 'write') ?? (prevKv === true ? auth.misfitOfKeys(caller, { key, end }, 'read') : undefined)

/** Checks all the lease's keys. Root may use any lease, and anybody may use one that has no keys or does not exist. */
export function misfitOfLease(
  { auth, leases }: Guarded,
  caller: Caller,
  id: number,
  access: 'read' | 'write'
): AuthFailureCode | undefined {
  if (auth.misfitOfRoot(caller) === undefined) return undefined
  for (const key of leases.get(id)?.keys ?? []) {
    const misfit = auth.misfitOfKeys(caller, { key }, access)
    if (misfit !== undefined) return misfit
  }
  return undefined
}
