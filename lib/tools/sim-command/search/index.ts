// Runs many seeds, and shrinks those that fail.

export { writeFailureFiles } from './failure-files.js'
export { InThreadSeedRunner } from './in-thread-runner.js'
export {
  asksForFaults,
  type BatchResult,
  formatRareEvent,
  hasSearchPassed,
  noFaultMessage,
  nothingCheckedMessage,
  type SearchProgress,
  type SearchResult,
  type SeedBatch,
  searchSeeds,
  searchWorkloads,
  shareOf,
  stoppedMessage
} from './search.js'
export {
  type FailingCase,
  failureReasonsOf,
  type ShrinkResult,
  shrinkFailure,
  shrinkWorkloadFailure
} from './shrink-runner.js'
