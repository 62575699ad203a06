// Runs many seeds, and shrinks those that fail.

export { writeFailureFiles } from './failure-files.js'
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
  type SeedRunner,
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
