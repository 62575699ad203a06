// Goes on exploring an operator whose runs without faults differ only in a status, so that one race does not hide its other bugs.
//
// Such an exploration can fail, but it cannot pass: without a new finding, the difference remains the error.

import { acceptingIdsOf } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import type { Exploration, SearchOptions } from './options-progress-and-result.js'

export class DisagreementError extends ExploreError {
  readonly differences: readonly string[]

  constructor(runs: number, differences: readonly string[], advice: string, log?: string) {
    super('disagree', `${runs} runs without faults ended in different states:\n${differences.join('\n')}`, advice, log)
    this.differences = differences
  }
}

/** Returns the `--ignore` patterns for the statuses that differ, or nothing if anything else differs too. */
function statusPatternsOf({ differences }: DisagreementError): string[] {
  const patterns = differences
    .filter(line => line.startsWith('after '))
    .map(line => /^after \S+: (?!Pod )(\w+ \S+ \.status)\./.exec(line)?.[1])
  return patterns.every(pattern => pattern !== undefined) ? [...new Set(patterns)] : []
}

export const hasOnlyVaryingStatus = (error: unknown): error is DisagreementError =>
  error instanceof DisagreementError && statusPatternsOf(error).length > 0

export async function exploreDespiteStatus(
  options: SearchOptions,
  explore: (options: SearchOptions) => Promise<Exploration>
): Promise<Exploration> {
  const startedMs = performance.now()
  try {
    return await explore(options)
  } catch (error) {
    if (!hasOnlyVaryingStatus(error)) throw error
    const { cache: _, forMs, ignore = [], ...rest } = options
    const [patterns, spentMs] = [statusPatternsOf(error), performance.now() - startedMs]
    if (options.isListOnly || spentMs >= (forMs ?? Number.POSITIVE_INFINITY)) throw error
    const text = `The operator has a race even without faults: ${error.differences[0]}. kabuki goes on without comparing ${patterns.join(' and ')}, but the run cannot pass. Fix the race, or pass the field to --ignore.`
    options.onProgress?.({ type: 'notice', text })
    const second = await explore({ ...rest, ignore: [...ignore, ...patterns], ...(forMs !== undefined && { forMs: forMs - spentMs }) })
    const hasFailed = second.findings.some(
      item => item.verdict === 'finding' && !acceptingIdsOf(item).some(id => options.accepted?.includes(id))
    )
    if (!hasFailed) throw error
    return { ...second, notices: [text, ...second.notices], ms: second.ms + spentMs }
  }
}
