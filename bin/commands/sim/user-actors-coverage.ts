// Reports what a search of a user's system covered, so that a pass is not mistaken for a proof.

import { firstNames, formatCount, formatDuration, wrapText } from '../../../lib/runtime/std/index.js'
import type { UnusedHandlers } from '../../../lib/tools/user-actors/search/index.js'
import type { GuidedSearchReport } from './find-bugs-in-user-actors.js'

export interface SearchCoverage {
  /** Undefined if there was no guided search. */
  readonly search: GuidedSearchReport | undefined
  readonly unusedHandlers: readonly UnusedHandlers[]
}

const width = 78
const namesMax = 3

export const searchLine = ({ runs, steps, tookMs }: GuidedSearchReport): string =>
  `guided search: ${formatCount(runs, 'run')}, ${formatCount(steps, 'fault')} in ${formatDuration(tookMs)}`

export function coverageLines({ search, unusedHandlers }: SearchCoverage): string[] {
  const unused = unusedHandlers.map(
    ({ actors, handlers }) => `Handlers that never ran in ${firstNames(actors, namesMax)}: ${handlers.join(', ')}.`
  )
  const texts = [...(unused.length === 0 ? ['Every handler and timer ran.'] : unused), statesText(search)]
  return texts.flatMap(text => wrapText(text, width).split('\n'))
}

function statesText(search: GuidedSearchReport | undefined): string {
  if (search === undefined)
    return 'Faults came only at random times, which misses bugs that need precise timing. To look for those, add `--search 10000`.'
  const { runsPlanned, states, lateStates } = search
  const reached = `The search reached ${formatCount(states, 'distinct state')}`
  if (lateStates === 0) return `${reached}, and found no new one in the last tenth of its runs.`
  return `${reached}, and was still finding new ones: ${lateStates} in the last tenth of its runs. To search longer, pass \`--search ${4 * runsPlanned}\`.`
}
