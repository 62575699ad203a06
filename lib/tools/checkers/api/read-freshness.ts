// Checks that each response is as fresh as Kubernetes guarantees for the requested resourceVersion. Without one, a read
// is linearizable. With N it is not older than N, and an exact list is at N. With '0' it may be arbitrarily old, but a
// list must still be a snapshot (lists.ts).
// https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-versions

import { formatTimeUs } from '../format-store-operations.js'
import { describeApiOperation, describeVersion } from './format.js'
import { type ApiViolations, apiGuarantees } from './guarantee.js'
import type { ApiHistory, ApiOperation, ApiState } from './history.js'
import { type PriorObservations, type RevisionObservation, visitWithPriorObservations } from './prior-observations.js'
import type { VersionIndex } from './version-index.js'

export function checkReads(history: ApiHistory, reference: VersionIndex, violations: ApiViolations): void {
  visitWithPriorObservations(history, (operation, prior) => {
    const { verb, outcome, version = '' } = operation
    if (outcome === undefined) return
    const isRead = verb === 'get' || verb === 'list'
    if (outcome.kind === 'failed') {
      // A 404 response to a get, update, patch or delete counts as a read of the object's absence, so it must be as
      // fresh as any other read.
      if (outcome.code !== 404 || verb === 'create' || verb === 'list') return
      if (version === '') checkAbsent(operation, prior.newestOfKey, reference, violations)
      else if (version !== '0') checkAbsentSince(operation, Number(version), reference, violations)
    } else if (outcome.kind === 'list') checkListRevision(operation, outcome.revision, prior, violations)
    else if (outcome.kind !== 'object') return
    else if (!isRead) checkWriteOrder(operation, outcome.state, prior, violations)
    else if (version === '') checkConsistentGet(operation, outcome.state, prior, violations)
    else if (version !== '0') checkNotOlder(operation, outcome.state, Number(version), reference, violations)
  })
}

const describeObservation = ({ client, revision, atUs }: RevisionObservation): string =>
  `${client} had seen ${revision} at ${formatTimeUs(atUs)}`

function reportStaleRead(operation: ApiOperation, observation: RevisionObservation, violations: ApiViolations): void {
  const guarantee = observation.client === operation.client ? apiGuarantees.monotonic : apiGuarantees.consistent
  violations.add(guarantee, describeApiOperation(operation), describeObservation(observation))
}

function checkConsistentGet(
  operation: ApiOperation,
  state: ApiState,
  { newestOfKey, deletion }: PriorObservations,
  violations: ApiViolations
): void {
  if (deletion !== undefined)
    violations.add(apiGuarantees.consistent, describeApiOperation(operation), `${deletion.client} had deleted it`)
  else if (newestOfKey !== undefined && state.revision < newestOfKey.revision)
    reportStaleRead(operation, newestOfKey, violations)
}

function checkListRevision(
  operation: ApiOperation,
  revision: number,
  { newest, newestByClient }: PriorObservations,
  violations: ApiViolations
): void {
  const { version = '', exact, firstPage } = operation
  // Later pages are served at the revision of the first page, however old that is.
  if (firstPage !== undefined || version === '0') return
  if (version !== '') {
    const requestedRevision = Number(version)
    if (exact === true ? revision !== requestedRevision : revision < requestedRevision)
      violations.add(exact === true ? apiGuarantees.exact : apiGuarantees.notOlderThan, describeApiOperation(operation))
  } else if (newestByClient !== undefined && revision < newestByClient.revision)
    reportStaleRead(operation, newestByClient, violations)
  else if (newest !== undefined && revision < newest.revision) reportStaleRead(operation, newest, violations)
}

function checkNotOlder(
  operation: ApiOperation,
  state: ApiState,
  requestedRevision: number,
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const next = reference.after(state.key, state.revision)
  if (next !== undefined && next.revision <= requestedRevision)
    violations.add(apiGuarantees.notOlderThan, describeApiOperation(operation), describeVersion(next))
}

function checkWriteOrder(
  operation: ApiOperation,
  state: ApiState,
  { newest, newestOfKey, deletion }: PriorObservations,
  violations: ApiViolations
): void {
  const hasOwnMark = operation.mark !== undefined && operation.mark !== '' && operation.mark === state.mark
  const observation = hasOwnMark ? newest : newestOfKey
  if (deletion !== undefined)
    violations.add(apiGuarantees.writeOrder, describeApiOperation(operation), `${deletion.client} had deleted it`)
  // A write that changes nothing returns the existing object, so its revision need not be new.
  else if (
    observation !== undefined &&
    (hasOwnMark ? state.revision <= observation.revision : state.revision < observation.revision)
  )
    violations.add(apiGuarantees.writeOrder, describeApiOperation(operation), describeObservation(observation))
}

function checkAbsent(
  operation: ApiOperation,
  seen: RevisionObservation | undefined,
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const { key, returnedUs } = operation
  const last = seen === undefined ? undefined : reference.at(key, seen.revision)
  if (last?.state === undefined || reference.mayBeDeleted(key, last.revision, returnedUs)) return
  violations.add(apiGuarantees.consistent, describeApiOperation(operation), describeVersion(last))
}

function checkAbsentSince(
  operation: ApiOperation,
  requestedRevision: number,
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const { key, returnedUs } = operation
  const last = reference.asOf(key, requestedRevision)
  if (last?.state === undefined || reference.mayBeDeleted(key, last.revision, returnedUs)) return
  violations.add(apiGuarantees.notOlderThan, describeApiOperation(operation), describeVersion(last))
}
