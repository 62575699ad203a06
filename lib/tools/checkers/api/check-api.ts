// Runs all checks on a history of the Kubernetes API.

import { type ApiViolation, ApiViolations } from './guarantee.js'
import type { ApiHistory } from './history.js'
import { checkLists } from './lists.js'
import { checkObjects } from './object-version-consistency.js'
import { checkApiWrites } from './optimistic-concurrency.js'
import { checkReads } from './read-freshness.js'
import { VersionIndex } from './version-index.js'
import { checkApiWatches } from './watches.js'

/** `isSettled` means that the history ends with a period without failures, in which open watches could catch up. */
export function checkApi(history: ApiHistory, isSettled: boolean): readonly ApiViolation[] {
  const violations = new ApiViolations()
  const reference = new VersionIndex(history, violations)
  checkObjects(reference, violations)
  checkApiWrites(history, reference, violations)
  checkReads(history, reference, violations)
  checkLists(history, reference, violations)
  checkApiWatches(history, reference, isSettled, violations)
  return violations.list
}
