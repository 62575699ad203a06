// Derives the verdict and the findings of a search. A seed that crashed or is undecided is no finding.

import { type Judgement, judge, mergeFindings, violationFindings } from '../../../lib/tools/findings/index.js'
import { hasSearchPassed, type SearchResult } from '../../../lib/tools/sim-command/search/index.js'
import type { RunVerdict, SimCase } from '../../../lib/tools/sim-command/workloads/index.js'
import type { FailureReport } from './summary.js'

/** A finding has the command and the evidence of a shrunk run if there is one, and else those of its first seed. */
export function judgeSearch<Name extends string>(
  search: SearchResult<Name, RunVerdict>,
  reports: readonly FailureReport<Name, RunVerdict>[],
  commandOf: (seedCase: SimCase<Name>) => string
): Judgement {
  const all = [
    ...reports.flatMap(({ shrunk }) => violationFindings(shrunk.finalResult.violations, commandOf(shrunk.case))),
    ...search.batches.flatMap(({ batch, results }) =>
      results.flatMap(({ seed, violations }) => {
        const twice = seed - (batch.seeds[0] as number) < batch.twice ? ' --twice 1' : ''
        return violations.length === 0 ? [] : violationFindings(violations, commandOf({ ...batch, seed }) + twice)
      })
    )
  ]
  const firsts = mergeFindings(all).flatMap(({ id }) => all.find(finding => finding.id === id) ?? [])
  return judge(firsts, [], reports.length > 0 || !hasSearchPassed(search))
}
