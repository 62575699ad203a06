// Runs one seed of the Raft fuzzer. The message of a failed assertion is reported as the violated guarantee.

import { type StormPlan, storm, stuck } from '../store/raft/storm.js'
import type { Finding } from './habitats.js'

export function runSeed(seed: number, plan?: StormPlan): Finding {
  try {
    const problem = stuck(storm(seed, plan))
    return { violations: problem === undefined ? [] : [{ guarantee: 'a healed cluster converges', excerpt: problem }] }
  } catch (error) {
    if (!(error instanceof Error)) throw error
    return { violations: [{ guarantee: error.message.split(': {')[0] as string, excerpt: error.stack ?? error.message }] }
  }
}
