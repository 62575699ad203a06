// Shrinks a history, within a budget, to a small part that still violates the same guarantee.
//
// Usually two or three responses contradict each other directly (see `store/contradictions.ts`), and the rest is
// dropped. Otherwise we drop only what no other response depends on: everything after some instant, and reads and
// watches. Writes stay, because without them their values would appear to come from nowhere.

import { describeOperation, describeWatch } from './format-store-operations.js'
import { checkLeases, describeLeaseOperation, type LeaseHistory, type LeaseOperation } from './lease/check-leases.js'
import { checkRegisters, groupOperationsByKey } from './register/check-registers.js'
import type { RegisterHistory, RegisterOperation } from './register/history.js'
import { checkStore, type StoreCheckInput } from './store/check-store.js'
import { findContradictions } from './store/contradictions.js'
import type { StoreHistory, StoreOperation, WatchRecord } from './store/history.js'
import { guarantees, type Violation } from './store-guarantees.js'

/** The budget for shrinking. It limits the number of checks, and the total number of operations in those checks. */
export const shrinkChecksMax = 400
export const shrinkWorkMax = 2_000_000

interface TargetViolation {
  /** The sentence that states the violated guarantee. */
  readonly guarantee: string
  readonly excerpt: string
}

/**
 * Returns a smaller history that violates the same guarantee as the input. If the result may have gaps, its `partial`
 * field is set.
 */
export function shrinkHistory(input: StoreCheckInput, target: TargetViolation): StoreHistory {
  const budget = new Budget()
  return shrinkToContradiction(input.history, target, budget) ?? shrinkToPrefix(input, target, budget)
}

/**
 * Keeps only the responses that contradict each other directly. Returns undefined if there is no direct contradiction.
 */
function shrinkToContradiction(
  history: StoreHistory,
  { guarantee, excerpt }: TargetViolation,
  budget: Budget
): StoreHistory | undefined {
  type Unit = { readonly operation: StoreOperation } | { readonly watch: WatchRecord }
  const toPartialHistory = (units: readonly Unit[]): StoreHistory => ({
    operations: units.flatMap(unit => ('operation' in unit ? [unit.operation] : [])),
    watches: units.flatMap(unit => ('watch' in unit ? [unit.watch] : [])),
    partial: true
  })
  const stillViolates = (subset: StoreHistory): boolean =>
    budget.take(sizeOf(subset)) && hasViolationOf(findContradictions(subset), guarantee)
  const all: Unit[] = [
    ...history.operations.map(operation => ({ operation })),
    ...history.watches.map(watch => ({ watch }))
  ]
  const isInExcerpt = (unit: Unit): boolean =>
    excerpt.includes('operation' in unit ? describeOperation(unit.operation) : describeWatch(unit.watch))
  const inExcerpt = all.filter(isInExcerpt)
  const start = stillViolates(toPartialHistory(inExcerpt)) ? inExcerpt : all
  if (start === all && !stillViolates(toPartialHistory(all))) return undefined
  const retained = toPartialHistory(minimizeSubset(start, units => stillViolates(toPartialHistory(units))))
  const watches = [...retained.watches]
  for (const [index, watch] of watches.entries()) {
    // A watch can be cut to a prefix, because a prefix is all that its client had seen at some point.
    for (let length = 0; length < watch.batches.length; length++) {
      const shorter = { ...watch, batches: watch.batches.slice(0, length), ended: undefined }
      if (!stillViolates({ ...retained, watches: watches.with(index, shorter) })) continue
      watches[index] = shorter
      break
    }
  }
  return { ...retained, watches }
}

function shrinkToPrefix(input: StoreCheckInput, { guarantee }: TargetViolation, budget: Budget): StoreHistory {
  const stillViolates = (history: StoreHistory): boolean =>
    budget.take(sizeOf(history)) &&
    hasViolationOf(
      checkStore({ ...input, history, isSettled: input.isSettled && history === input.history }).violations,
      guarantee
    )
  const { operations, watches, ...rest } = findShortestPrefix(input.history, stillViolates)
  const isReader = (operation: StoreOperation): boolean => operation.kind === 'range' || operation.kind === 'revision'
  const retained = minimizeSubset(operations.filter(isReader), readers =>
    stillViolates({ ...rest, operations: dropOperations(operations, isReader, readers), watches })
  )
  const fewer = dropOperations(operations, isReader, retained)
  return {
    ...rest,
    operations: fewer,
    watches: minimizeSubset(watches, subset => stillViolates({ ...rest, operations: fewer, watches: subset }))
  }
}

const hasViolationOf = (violations: readonly Violation[], guarantee: string): boolean =>
  violations.some(violation => violation.guarantee === guarantee)

const sizeOf = ({ operations, watches }: StoreHistory): number =>
  operations.length + watches.reduce((sum, { batches }) => sum + batches.length, 0)

function dropOperations(
  operations: readonly StoreOperation[],
  isDroppable: (operation: StoreOperation) => boolean,
  retained: readonly StoreOperation[]
): StoreOperation[] {
  const retainedSet = new Set(retained)
  return operations.filter(operation => !isDroppable(operation) || retainedSet.has(operation))
}

class Budget {
  #checks = shrinkChecksMax
  #work = shrinkWorkMax

  take(size: number): boolean {
    if (this.#checks <= 0 || this.#work <= 0) return false
    this.#checks--
    this.#work -= size + 1
    return true
  }
}

/** Returns the history as it was at time `us`. Operations that had not returned by then have no outcome. */
function truncateHistory({ operations, watches, ...rest }: StoreHistory, us: number): StoreHistory {
  const invoked = operations.filter(({ invokedUs }) => invokedUs <= us)
  return {
    ...rest,
    operations: invoked.map(operation =>
      operation.returnedUs <= us || operation.returnedUs === Number.POSITIVE_INFINITY
        ? operation
        : ({ ...operation, returnedUs: Number.POSITIVE_INFINITY, outcome: undefined } as StoreOperation)
    ),
    watches: watches.filter(({ openedUs }) => openedUs <= us).map(watch => truncateWatch(watch, us))
  }
}

function truncateWatch(watch: WatchRecord, us: number): WatchRecord {
  const batches = watch.batches.filter(({ atUs }) => atUs <= us)
  return { ...watch, batches, ended: batches.length === watch.batches.length ? watch.ended : undefined }
}

function findShortestPrefix(history: StoreHistory, stillViolates: (history: StoreHistory) => boolean): StoreHistory {
  const times = new Set<number>()
  for (const { returnedUs } of history.operations) if (returnedUs !== Number.POSITIVE_INFINITY) times.add(returnedUs)
  for (const { batches } of history.watches) for (const { atUs } of batches) times.add(atUs)
  const sorted = [...times].sort((a, b) => a - b)
  let best = history
  let low = 0
  let high = sorted.length - 1
  while (low < high) {
    const middle = (low + high) >>> 1
    const prefix = truncateHistory(history, sorted[middle] as number)
    if (stillViolates(prefix)) {
      best = prefix
      high = middle
    } else low = middle + 1
  }
  return best
}

/**
 * Finds a minimal subset that satisfies `predicate`, by delta debugging (Zeller and Hildebrandt 2002). It removes ever
 * smaller chunks, starting with halves, until no single element can be removed.
 */
export function minimizeSubset<V>(all: readonly V[], predicate: (subset: readonly V[]) => boolean): V[] {
  let retained = [...all]
  if (retained.length > 0 && predicate([])) return []
  for (let size = Math.ceil(retained.length / 2); retained.length > 1;) {
    let shrunk = false
    for (let start = 0; start < retained.length;) {
      const rest = [...retained.slice(0, start), ...retained.slice(start + size)]
      if (rest.length < retained.length && rest.length > 0 && predicate(rest)) {
        retained = rest
        shrunk = true
      } else start += size
    }
    if (size === 1 && !shrunk) break
    size = Math.max(1, Math.ceil(size / 2))
  }
  return retained
}

/**
 * Keeps only the operations on the violating lease, and drops the reads that the violation does not need. Unneeded
 * successful renewals are dropped too, unless the violated guarantee is `leaseEnds`. All other operations on the lease
 * stay.
 */
export function shrinkLeases(history: LeaseHistory, { guarantee, excerpt }: TargetViolation): LeaseHistory {
  const budget = new Budget()
  const inExcerpt = history.operations.find(operation => excerpt.includes(describeLeaseOperation(operation)))
  if (inExcerpt === undefined) return history
  const leaseOperations = history.operations.filter(({ id }) => id === inExcerpt.id)
  const stillViolates = (operations: readonly LeaseOperation[]): boolean =>
    budget.take(operations.length) && hasViolationOf(checkLeases({ ...history, operations }), guarantee)
  const isLeaseEndViolation = guarantee === guarantees.leaseEnds
  const isDroppable = ({ kind, outcome }: LeaseOperation): boolean =>
    kind === 'look' || kind === 'read' || (kind === 'keepAlive' && outcome?.ok === true && !isLeaseEndViolation)
  const retained = minimizeSubset(leaseOperations.filter(isDroppable), subset =>
    stillViolates(leaseOperations.filter(operation => !isDroppable(operation) || subset.includes(operation)))
  )
  return {
    ...history,
    operations: leaseOperations.filter(operation => !isDroppable(operation) || retained.includes(operation))
  }
}

/** Keeps only the violating key, then drops as many of its operations as possible. */
export function shrinkRegisters(history: RegisterHistory): RegisterHistory {
  const budget = new Budget()
  const stillViolates = (operations: readonly RegisterOperation[]): boolean =>
    budget.take(operations.length) && checkRegisters({ ...history, operations }).violations.length > 0
  const violating = groupOperationsByKey(history.operations).values().find(stillViolates)
  if (violating === undefined) return history
  const isRead = ({ kind }: RegisterOperation): boolean => kind === 'read'
  const hasFailedCas = violating.some(({ outcome }) => outcome === 'differed')
  const grouped = hasFailedCas
    ? violating
    : minimizeSubset(groupByValue(violating), subset => stillViolates(subset.flat())).flat()
  const rest = grouped.filter(operation => !isRead(operation))
  const reads = minimizeSubset(grouped.filter(isRead), subset => stillViolates([...rest, ...subset]))
  return { ...history, operations: [...rest, ...reads].sort((a, b) => a.invokedUs - b.invokedUs) }
}

/**
 * Groups the operations that can only be dropped together: the writes of a value, and all operations that saw it.
 * Removing such a group keeps a valid order valid. The exception is a failed compare-and-swap, which any of the writes
 * may have caused.
 */
function groupByValue(operations: readonly RegisterOperation[]): RegisterOperation[][] {
  const parents = new Map<string, string>()
  const findRoot = (name: string): string => {
    let current = name
    for (let parent = parents.get(current); parent !== undefined && parent !== current; parent = parents.get(current))
      current = parent
    return current
  }
  const nameOf = (value: string | null): string => (value === null ? 'nothing' : `=${value}`)
  for (const { kind, value, expected } of operations)
    if (kind === 'cas') parents.set(findRoot(nameOf(value)), findRoot(nameOf(expected)))
  const groups = Map.groupBy(operations, operation => findRoot(nameOf(operation.value)))
  return [...groups.values()]
}
