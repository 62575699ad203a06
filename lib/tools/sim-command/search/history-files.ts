// Formats a history as JSON lines for `kabuki check` and as an HTML page. If a store, lease or auth history alone shows
// the violation, the page shows a minimized part of that history. An API history is not minimized.

import {
  type AnyHistory,
  buildStoreCheckInput,
  checkAuth,
  checkLeases,
  checkStore,
  encodeApiHistory,
  encodeAuthHistory,
  encodeHistory,
  encodeLeaseHistory,
  renderViolationReport,
  shrinkAuth,
  shrinkHistory,
  shrinkLeases
} from '../../checkers/index.js'
import type { SeedResponse } from '../workloads/index.js'

type RecordedHistories = Pick<
  SeedResponse,
  'violations' | 'unknown' | 'history' | 'api' | 'leases' | 'auth' | 'isQuiet' | 'compactsByItself'
>

/** Returns the extension and the contents of each file. */
export function historyFiles(
  recorded: RecordedHistories & { readonly title: string }
): [ending: string, text: string][] {
  const { title, violations, unknown, history, api, leases, auth, isQuiet = false, compactsByItself = false } = recorded
  const files = (lines: Iterable<string>, displayed: AnyHistory): [string, string][] => [
    ['.jsonl', [...lines, ''].join('\n')],
    ['.html', renderViolationReport({ title, violations, unknown, history: displayed })]
  ]
  if (api !== undefined) return files(encodeApiHistory(api, { about: title, quiet: isQuiet }), api)
  if (leases !== undefined) {
    const violation = checkLeases(leases)[0]
    return files(
      encodeLeaseHistory(leases, { about: title }),
      violation === undefined ? leases : shrinkLeases(leases, violation)
    )
  }
  const violation = auth === undefined ? undefined : checkAuth(auth).violations[0]
  if (auth !== undefined && violation !== undefined)
    return files(encodeAuthHistory(auth, { about: title }), shrinkAuth(auth, violation))
  if (history === undefined) return []
  const header = { about: title, compactsByItself }
  const checkInput = buildStoreCheckInput(history, header)
  const [storeViolation] = checkStore(checkInput).violations
  return files(
    encodeHistory(history, header),
    storeViolation === undefined ? history : shrinkHistory(checkInput, storeViolation)
  )
}
