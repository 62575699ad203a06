// Runs one seed of the Raft fuzzer. The message of a failed assertion is reported as the violated guarantee.

import { checkConvergence, fuzzRaft, type RaftFuzzOptions } from '../unit/store/raft/fuzzer.js'
import type { RunnerResult } from './workloads.js'

export function runSeed(seed: number, plan?: RaftFuzzOptions): RunnerResult {
  try {
    const problem = checkConvergence(fuzzRaft(seed, plan))
    return { violations: problem === undefined ? [] : [{ guarantee: 'a healed cluster converges', excerpt: problem }] }
  } catch (error) {
    if (!(error instanceof Error)) throw error
    return {
      violations: [{ guarantee: error.message.split(': {')[0] as string, excerpt: error.stack ?? error.message }]
    }
  }
}
