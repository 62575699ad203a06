// Formats a history as JSON lines for `kabuki check` and as an HTML page. If the history alone shows the violation, the page shows the
// smallest part of it that does.

import {
  type AnyHistory,
  checkAuth,
  checkLeases,
  checkStore,
  encodeApiHistory,
  encodeAuthHistory,
  encodeHistory,
  encodeLeaseHistory,
  shrinkAuth,
  shrinkHistory,
  shrinkLeases,
  storeQuestion,
  violationPage
} from '../checkers/index.js'
import type { SeedAnswer } from '../workloads/index.js'

type Seen = Pick<SeedAnswer, 'violations' | 'unknown' | 'history' | 'api' | 'leases' | 'auth' | 'isQuiet' | 'compactsByItself'>

/** Returns the extension and the contents of each file. */
export function historyFiles(seen: Seen & { readonly title: string }): [ending: string, text: string][] {
  const { title, violations, unknown, history, api, leases, auth, isQuiet = false, compactsByItself = false } = seen
  const files = (lines: Iterable<string>, shown: AnyHistory): [string, string][] => [
    ['.jsonl', [...lines, ''].join('\n')],
    ['.html', violationPage({ title, violations, unknown, history: shown })]
  ]
  if (api !== undefined) return files(encodeApiHistory(api, { about: title, quiet: isQuiet }), api)
  if (leases !== undefined) {
    const broken = checkLeases(leases)[0]
    return files(encodeLeaseHistory(leases, { about: title }), broken === undefined ? leases : shrinkLeases(leases, broken))
  }
  const broken = auth === undefined ? undefined : checkAuth(auth).violations[0]
  if (auth !== undefined && broken !== undefined) return files(encodeAuthHistory(auth, { about: title }), shrinkAuth(auth, broken))
  if (history === undefined) return []
  const header = { about: title, compactsByItself }
  const question = storeQuestion(history, header)
  const [found] = checkStore(question).violations
  return files(encodeHistory(history, header), found === undefined ? history : shrinkHistory(question, found))
}
