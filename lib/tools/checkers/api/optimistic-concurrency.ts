// Checks optimistic concurrency for each object: what an acknowledged write may have replaced, and when a write may be
// rejected.

import { describeApiOperation, describeVersion } from './format.js'
import { type ApiViolations, apiGuarantees } from './guarantee.js'
import { type ApiHistory, type ApiOperation, type ApiState, isIndeterminate } from './history.js'
import type { ObjectVersion, VersionIndex } from './version-index.js'

export function checkApiWrites({ operations }: ApiHistory, reference: VersionIndex, violations: ApiViolations): void {
  const indeterminateWrites = new Map<string, ApiOperation[]>()
  for (const operation of operations) {
    if (operation.verb === 'get' || operation.verb === 'list' || !isIndeterminate(operation)) continue
    indeterminateWrites.getOrInsert(operation.key, []).push(operation)
  }
  for (const operation of operations) {
    const { outcome, verb } = operation
    if (verb === 'get' || verb === 'list' || outcome === undefined) continue
    if (outcome.kind === 'object') checkAcknowledgedWrite(operation, outcome.state, reference, violations)
    else if (outcome.kind === 'gone' || outcome.kind === 'marked')
      checkAcknowledgedDelete(operation, outcome.uid, reference, violations)
    else if (outcome.kind === 'failed' && outcome.code === 409)
      checkConflict(operation, outcome.reason, indeterminateWrites.get(operation.key) ?? [], reference, violations)
  }
}

function checkAcknowledgedWrite(
  operation: ApiOperation,
  state: ApiState,
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const { key, verb, sentRevision, sentUid } = operation
  const { revision, uid } = state
  const text = (): string => describeApiOperation(operation)
  if (sentUid !== undefined && sentUid !== uid) violations.add(apiGuarantees.precondition, text())
  if (verb === 'create') {
    const before = reference.asOf(key, revision - 1)
    // If a deletion was requested, the previous object may be gone even though no client saw that happen.
    const mayBeDeleted =
      !reference.isComplete(key) &&
      before !== undefined &&
      reference.mayBeDeleted(key, before.revision, operation.returnedUs)
    if (before?.state !== undefined && !mayBeDeleted)
      violations.add(apiGuarantees.createOnce, text(), describeVersion(before))
    return
  }
  // An update that changes nothing returns the existing object at the same revision.
  if (sentRevision === undefined || sentRevision === revision) return
  const between = reference.after(key, sentRevision)
  if (sentRevision > revision) violations.add(apiGuarantees.optimistic, text())
  else if (between !== undefined && between.revision < revision)
    violations.add(apiGuarantees.optimistic, text(), describeVersion(between))
}

function checkAcknowledgedDelete(
  operation: ApiOperation,
  uid: string,
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const { key, sentRevision, sentUid, returnedUs } = operation
  const text = (): string => describeApiOperation(operation)
  if (sentUid !== undefined && sentUid !== uid) violations.add(apiGuarantees.precondition, text())
  const versionsOfUid = reference.versionsOf(key).filter(({ state }) => state?.uid === uid)
  const last = versionsOfUid.at(-1)
  if (operation.outcome?.kind !== 'gone' || last === undefined) return
  if (sentRevision !== undefined && last.revision > sentRevision)
    violations.add(apiGuarantees.optimistic, text(), describeVersion(last))
  if (reference.isComplete(key) && reference.after(key, last.revision) === undefined)
    violations.add(apiGuarantees.noLostWrite, text(), describeVersion(last), `it still exists at ${returnedUs}`)
}

/** Checks that a 409 response, either Conflict or AlreadyExists, was justified. */
function checkConflict(
  operation: ApiOperation,
  reason: string,
  indeterminateWrites: readonly ApiOperation[],
  reference: VersionIndex,
  violations: ApiViolations
): void {
  const { key, sentRevision, sentUid, returnedUs } = operation
  if (indeterminateWrites.some(({ invokedUs }) => invokedUs < returnedUs)) return
  const mayPrecedeResponse = (version: ObjectVersion): boolean => mayPrecede(version, returnedUs, reference)
  if (reason === 'AlreadyExists') {
    if (!reference.isLifecycleKnown(key)) return
    if (!reference.versionsOf(key).some(version => version.state !== undefined && mayPrecedeResponse(version)))
      violations.add(apiGuarantees.existsOnlyIfCreated, describeApiOperation(operation))
    return
  }
  if (reason !== 'Conflict' || sentRevision === undefined || !reference.areAllWritesKnown(key)) return
  const sentVersion = reference.at(key, sentRevision)
  if (sentVersion === undefined || (sentUid !== undefined && sentVersion.state?.uid !== sentUid)) return
  const laterVersions = reference.versionsOf(key).filter(({ revision }) => revision > sentRevision)
  // A deletion leaves no state behind, so it can go unobserved unless the store's history was read.
  const deleted = !reference.isComplete(key) && reference.mayBeDeleted(key, sentRevision, returnedUs)
  if (!laterVersions.some(mayPrecedeResponse) && !deleted)
    violations.add(apiGuarantees.conflictOnlyIfChanged, describeApiOperation(operation), describeVersion(sentVersion))
}

/**
 * Whether the version may have existed at time `us`. This is true if its write had been invoked by then, or if its
 * writer is unknown.
 */
function mayPrecede({ state }: ObjectVersion, us: number, reference: VersionIndex): boolean {
  const writer = state === undefined || state.mark === '' ? undefined : reference.writerOf(state.mark)
  return writer === undefined || writer.invokedUs < us
}
