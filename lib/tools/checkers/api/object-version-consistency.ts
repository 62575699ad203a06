// Checks the relations between the versions of one object, whichever clients saw them.

import { describeApiOperation, describeVersion } from './format.js'
import { type ApiViolations, apiGuarantees } from './guarantee.js'
import { type ApiState, isRejected, resourceOf } from './history.js'
import type { ObjectVersion, VersionIndex } from './version-index.js'

export function checkObjects(reference: VersionIndex, violations: ApiViolations): void {
  const firstVersionByUid = new Map<string, ObjectVersion>()
  for (const key of reference.keys()) {
    for (const version of reference.versionsOf(key)) {
      if (version.state === undefined) continue
      const other = firstVersionByUid.get(version.state.uid)
      if (other === undefined) firstVersionByUid.set(version.state.uid, version)
      else if (other.key !== key)
        violations.add(apiGuarantees.uidOnce, describeVersion(other), describeVersion(version))
    }
    checkLifecycle(key, reference, violations)
    checkDeletions(key, reference, violations)
    checkMarks(key, reference, violations)
  }
}

function checkLifecycle(key: string, reference: VersionIndex, violations: ApiViolations): void {
  const complete = reference.isComplete(key)
  const formerUids = new Set<string>()
  let last: ObjectVersion | undefined
  let lastExisting: ObjectVersion | undefined // The last version that is not a deletion.
  for (const version of reference.versionsOf(key)) {
    const before = last
    last = version
    if (version.state === undefined) continue
    const previous = lastExisting
    lastExisting = version
    if (previous?.state === undefined) continue
    const { uid } = version.state
    if (previous.state.uid !== uid) {
      formerUids.add(previous.state.uid)
      if (formerUids.has(uid))
        violations.add(apiGuarantees.uidOnce, describeVersion(previous), describeVersion(version))
      else if (complete && before?.state !== undefined)
        violations.add(apiGuarantees.immutable, describeVersion(previous), describeVersion(version))
      continue
    }
    if (before?.state === undefined)
      violations.add(apiGuarantees.uidOnce, describeVersion(previous), 'deleted', describeVersion(version))
    else {
      checkTransition(previous, previous.state, version, version.state, complete, violations)
      if (reference.isClientManaged(key))
        checkNotOverwritten(previous, previous.state, version, version.state, violations)
    }
  }
}

/**
 * Every write by the recorded clients sets a new mark. So the desired state must not change while the mark stays the
 * same, and a mark must never disappear.
 */
function checkNotOverwritten(
  previous: ObjectVersion,
  before: ApiState,
  current: ObjectVersion,
  after: ApiState,
  violations: ApiViolations
): void {
  if (before.mark === '') return
  if (after.mark === '' || (after.mark === before.mark && after.desired !== before.desired))
    violations.add(apiGuarantees.noOverwrite, describeVersion(previous), describeVersion(current))
}

function checkDeletions(key: string, reference: VersionIndex, violations: ApiViolations): void {
  if (!reference.isClientManaged(key)) return
  const deletions = reference.versionsOf(key).filter(({ state }) => state === undefined)
  const deleteRequests = reference.deletesOf(key)
  if (deletions.length > deleteRequests.length)
    violations.add(
      apiGuarantees.noInvention,
      ...deletions.map(describeVersion),
      `requested: ${deleteRequests.length}`,
      ...deleteRequests.map(describeApiOperation)
    )
}

/**
 * Checks the change from one known version of an object to the next. `adjacent` means that there is no unknown version
 * between them.
 */
function checkTransition(
  previous: ObjectVersion,
  before: ApiState,
  current: ObjectVersion,
  after: ApiState,
  adjacent: boolean,
  violations: ApiViolations
): void {
  const report = (guarantee: Parameters<ApiViolations['add']>[0]): void =>
    violations.add(guarantee, describeVersion(previous), describeVersion(current))
  if (before.created !== after.created) report(apiGuarantees.immutable)
  if (before.deleting && !after.deleting) report(apiGuarantees.deletionStays)
  if (before.generation > 0 || after.generation > 0) {
    // As in upstream, setting the deletionTimestamp increases the generation. CRDs are the exception, because upstream
    // marks them for deletion in separate code.
    const isNewlyDeleting = after.deleting && !before.deleting && resourceOf(after.key) !== 'customresourcedefinitions'
    const hasDesiredChange = before.desired !== after.desired || isNewlyDeleting
    const increase = after.generation - before.generation
    const increaseMin = hasDesiredChange ? 1 : 0
    const increaseMax = !adjacent ? Number.POSITIVE_INFINITY : before.besides === after.besides ? increaseMin : 1
    const isValid = increase >= increaseMin && increase <= increaseMax
    if (!isValid) report(apiGuarantees.generation)
  }
  if (before.tally !== undefined && after.tally !== undefined) {
    const isValid = before.mark === after.mark ? before.tally === after.tally : before.tally < after.tally
    if (!isValid) report(apiGuarantees.noLostUpdate)
  }
}

function checkMarks(key: string, reference: VersionIndex, violations: ApiViolations): void {
  const formerMarks = new Set<string>()
  const checkedMarks = new Set<string>()
  let last = ''
  for (const version of reference.versionsOf(key)) {
    const mark = version.state?.mark ?? ''
    if (mark === last) continue
    if (last !== '') formerMarks.add(last)
    last = mark
    if (mark === '') {
      if (version.state !== undefined && reference.areAllWritesKnown(key) && !reference.isComplete(key))
        violations.add(apiGuarantees.noInvention, describeVersion(version))
      continue
    }
    const writer = reference.writerOf(mark)
    if (formerMarks.has(mark))
      violations.add(
        apiGuarantees.atMostOnce,
        describeVersion(version),
        ...(writer ? [describeApiOperation(writer)] : [])
      )
    if (checkedMarks.has(mark)) continue
    checkedMarks.add(mark)
    if (writer === undefined)
      violations.add(apiGuarantees.noInvention, `${describeVersion(version)}; nobody wrote mark ${mark}`)
    else if (isRejected(writer) || writer.key !== key)
      violations.add(apiGuarantees.noInvention, describeVersion(version), describeApiOperation(writer))
  }
}
