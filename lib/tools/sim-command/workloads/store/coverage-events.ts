// Counts what a store run exercised, from what clients saw and what members logged.

import type { StoreTxn, StoreTxnResponse } from '../../../../store/storage/index.js'
import { executedOps, type StoreOperation, type TxnOperation } from '../../../checkers/index.js'
import type { StoreRunConfig } from './run-config.js'
import type { StoreWatcher } from './watcher.js'

export const storeEvents = [
  'election', // An election after the first one.
  'follower snapshot',
  'torn tail',
  'indefinite write',
  'doubt resolved', // An indefinite write that took effect.
  'compare held',
  'compare failed',
  'several keys written', // One transaction wrote more than one key.
  'nested transaction', // A nested transaction was executed.
  'sorted range',
  'alarm raised', // A client tried to raise an alarm.
  'watch resumed',
  'watch compacted',
  'watch failed', // A watch ended without the client closing it.
  'watch roamed', // A watcher voluntarily moved to another member.
  'watch slow', // A watcher stopped reading for a while.
  'damaged log',
  'rejoin',
  'member added',
  'member promoted',
  'member removed',
  'member demoted',
  'membership joint',
  'members replaced', // The store left a joint configuration, which completes a change of several members.
  'election while joint',
  'leadership moved',
  'full disk',
  'hand-over',
  'failed disk',
  'snapshot',
  'compaction',
  'lease renewed',
  'lease renewed after failover',
  'lease revoked', // A client revoked a lease.
  'lease expired',
  'lease told gone',
  'lease checkpointed',
  'leases taken over', // A new leader took over the existing leases.
  'auth changed', // An auth change was acknowledged.
  'auth change in doubt resolved', // An indeterminate auth change took effect.
  'auth turned off',
  'password changed',
  'denied write',
  'denied read',
  'denied administration',
  'rights taken while used', // Permissions were revoked while a key request was in flight.
  'rights looked up too early', // Users or roles changed after a request was authenticated, but before it was applied.
  'token forgotten', // A token was rejected, because the member had restarted or the token was no longer valid.
  'wrong password',
  'nobody refused', // A request without credentials was rejected.
  'minority left behind',
  '1 member',
  '3 members',
  '5 members'
] as const
export type StoreEventName = (typeof storeEvents)[number]

/** The event for each kind of membership change. */
export const membershipChangeEvents: Readonly<Record<string, StoreEventName>> = {
  addLearner: 'member added',
  addVoter: 'member added',
  promote: 'member promoted',
  remove: 'member removed',
  joint: 'membership joint',
  leave: 'members replaced',
  demote: 'member demoted'
}

/** The events that are counted whenever a member logs the given message. */
export const eventsByLogMessage: ReadonlyMap<string, StoreEventName> = new Map<string, StoreEventName>([
  ['snapshot installed', 'follower snapshot'],
  ['snapshot taken', 'snapshot'],
  ['torn tail cut', 'torn tail'],
  ['disk full', 'full disk'],
  ['hands over', 'hand-over'],
  ['leases taken over', 'leases taken over'],
  ['rejoined', 'rejoin']
])

export function countEvents(
  { members }: StoreRunConfig,
  operations: readonly StoreOperation[],
  watchers: readonly StoreWatcher[]
): Partial<Record<StoreEventName, number>> {
  const sum = (countOf: (watcher: StoreWatcher) => number): number =>
    watchers.reduce((total, watcher) => total + countOf(watcher), 0)
  return {
    ...countOperations(operations),
    'watch resumed': sum(({ resumed }) => resumed),
    'watch compacted': sum(({ compacted }) => compacted),
    'watch failed': sum(({ failed }) => failed),
    'watch roamed': sum(({ roamed }) => roamed),
    'watch slow': sum(({ paused }) => paused),
    [`${members.length} member${members.length === 1 ? '' : 's'}` as '3 members']: 1
  }
}

type Counts = ReturnType<typeof zeroCounts>

const zeroCounts = () => ({
  'indefinite write': 0,
  'compare held': 0,
  'compare failed': 0,
  'nested transaction': 0,
  'sorted range': 0,
  'several keys written': 0,
  compaction: 0
})

function countOperations(operations: readonly StoreOperation[]): Counts {
  const counts = zeroCounts()
  for (const operation of operations) {
    const { outcome } = operation
    if (operation.kind === 'txn') countTxn(operation, counts)
    else if (outcome?.ok !== true) continue
    else if (operation.kind === 'compact') counts.compaction++
    else if (operation.kind === 'range' && operation.query.sortTarget !== undefined) counts['sorted range']++
  }
  return counts
}

function countTxn({ txn, outcome }: TxnOperation, counts: Counts): void {
  if (outcome?.ok !== true) {
    if (outcome?.error.definite !== true) counts['indefinite write']++
    return
  }
  const { succeeded, results } = outcome.value
  if (txn.compares.length > 0) counts[succeeded ? 'compare held' : 'compare failed']++
  if (results.some(({ type }) => type === 'txn')) counts['nested transaction']++
  if (writesOf(txn, outcome.value) > 1) counts['several keys written']++
}

function writesOf(txn: StoreTxn, response: StoreTxnResponse): number {
  let writes = 0
  for (const [{ type }] of executedOps(txn, response)) if (type !== 'range') writes++
  return writes
}
