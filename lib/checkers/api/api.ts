// Runs all checks on a history of the Kubernetes API.

import { type ApiViolation, ApiViolations } from './guarantee.js'
import type { ApiHistory } from './history.js'
import { checkLists } from './lists.js'
import { checkObjects } from './objects.js'
import { checkReads } from './reads.js'
import { Reference } from './reference.js'
import { checkApiWatches } from './watches.js'
import { checkApiWrites } from './writes.js'

/** `isQuiet` means that the history ends with a period without failures, in which open watches could catch up. */
export function checkApi(history: ApiHistory, isQuiet: boolean): readonly ApiViolation[] {
  const wrong = new ApiViolations()
  const reference = new Reference(history, wrong)
  checkObjects(reference, wrong)
  checkApiWrites(history, reference, wrong)
  checkReads(history, reference, wrong)
  checkLists(history, reference, wrong)
  checkApiWatches(history, reference, isQuiet, wrong)
  return wrong.list
}
