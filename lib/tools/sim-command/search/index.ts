// Runs many seeds, and shrinks those that fail.

export { writeFailureFiles } from './failure-files.js'
export { InThreadSeedRunner } from './in-thread-runner.js'
export {
  type BatchResult,
  formatRareEvent,
  hasSearchPassed,
  nothingCheckedMessage,
  type SearchProgress,
  type SearchResult,
  type SeedBatch,
  searchSeeds,
  searchWorkloads,
  shareOf
} from './search.js'
export {
  type FailingCase,
  failureReasonsOf,
  type ShrinkResult,
  shrinkFailure,
  shrinkWorkloadFailure
} from './shrink-runner.js'
