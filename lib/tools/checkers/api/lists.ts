// Checks that a list, whole or in pages, matches the state at its resourceVersion.

import { describeApiOperation, describeState, describeVersion } from './format.js'
import { type ApiViolations, apiGuarantees } from './guarantee.js'
import {
  type ApiHistory,
  type ApiOperation,
  type ApiOutcome,
  type ApiState,
  matchesApiSelector,
  resourceOf
} from './history.js'
import type { ObjectVersion, VersionIndex } from './version-index.js'

type ListOutcome = Extract<ApiOutcome, { kind: 'list' }>

/** A list, merged from all of its pages that were received. */
interface Snapshot {
  readonly firstRequest: ApiOperation
  readonly revision: number
  readonly states: ApiState[]
  /** Whether the server has more objects after the last one in `states`. */
  hasMore: boolean
  returnedUs: number
}

export function checkLists({ operations }: ApiHistory, reference: VersionIndex, violations: ApiViolations): void {
  const byResource = Map.groupBy(snapshotsOf(operations, violations), snapshot => resourceOf(snapshot.firstRequest.key))
  for (const [resource, snapshots] of byResource) {
    const versions = reference.versionsOfResource(resource)
    const currentVersions = new Map<string, ObjectVersion>()
    let index = 0
    for (const snapshot of snapshots.sort((a, b) => a.revision - b.revision)) {
      for (; index < versions.length && (versions[index] as ObjectVersion).revision <= snapshot.revision; index++) {
        const version = versions[index] as ObjectVersion
        currentVersions.set(version.key, version)
      }
      checkSnapshot(snapshot, currentVersions, reference, violations)
    }
  }
}

function snapshotsOf(operations: readonly ApiOperation[], violations: ApiViolations): Snapshot[] {
  const snapshots = new Map<number, Snapshot>() // Keyed by the operation ID of the first page.
  for (const operation of operations) {
    const { outcome, id, firstPage, returnedUs } = operation
    if (outcome?.kind !== 'list') continue
    const { revision, states, more: hasMore }: ListOutcome = outcome
    const snapshot = firstPage === undefined ? undefined : snapshots.get(firstPage)
    if (snapshot === undefined) {
      snapshots.set(id, { firstRequest: operation, revision, states: [...states], hasMore, returnedUs })
      continue
    }
    if (revision !== snapshot.revision)
      violations.add(apiGuarantees.chunks, describeApiOperation(snapshot.firstRequest), describeApiOperation(operation))
    snapshot.states.push(...states)
    snapshot.hasMore = hasMore
    snapshot.returnedUs = returnedUs
  }
  return [...snapshots.values()]
}

function checkSnapshot(
  snapshot: Snapshot,
  currentVersions: ReadonlyMap<string, ObjectVersion>,
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const { firstRequest, revision, states, hasMore, returnedUs } = snapshot
  const { key: prefix, selector } = firstRequest
  const report = (...lines: string[]): void =>
    violations.add(apiGuarantees.snapshot, describeApiOperation(firstRequest), ...lines)
  const listed = new Set<string>()
  let lastKey = ''
  for (const state of states) {
    if (listed.has(state.key)) return report(`twice: ${describeState(state)}`)
    if (state.key < lastKey) return report(`out of order after ${lastKey}: ${describeState(state)}`)
    lastKey = state.key
    listed.add(state.key)
    if (!state.key.startsWith(prefix) || !matchesApiSelector(selector, state))
      return report(`not requested: ${describeState(state)}`)
    const version = currentVersions.get(state.key)
    if (state.revision > revision) return report(`newer than the list: ${describeState(state)}`)
    if (version !== undefined && version.revision !== state.revision) {
      return report(`listed: ${describeState(state)}`, `expected: ${describeVersion(version)}`)
    }
  }
  for (const [key, version] of currentVersions) {
    const { state } = version
    if (state === undefined || listed.has(key) || !key.startsWith(prefix) || !matchesApiSelector(selector, state))
      continue
    if (hasMore && key > lastKey) continue
    if (!reference.isComplete(key) && mayHaveUnobservedDeletion(reference, version, revision, returnedUs)) continue
    return report(`missed: ${describeVersion(version)}`)
  }
}

/**
 * Whether the object may have been deleted at a revision that no client saw. This is ruled out if its deletion is known
 * to come after the list.
 */
function mayHaveUnobservedDeletion(
  reference: VersionIndex,
  { key, revision }: ObjectVersion,
  listRevision: number,
  beforeUs: number
): boolean {
  const next = reference.after(key, revision)
  if (next !== undefined && next.revision > listRevision && next.state === undefined) return false
  return reference.mayBeDeleted(key, revision, beforeUs)
}
