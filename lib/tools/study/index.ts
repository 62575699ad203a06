// Studies run an experiment for many variants and seeds (docs/reference/studies.md). This folder reads their files,
// and sums up and formats their results. It runs nothing, and does no I/O.

export { comparisonLines } from './comparison/comparison-text.js'
export { joinSides } from './comparison/sides.js'
export { type FailureRates, failureRatesOf } from './failure-rates.js'
export { joinResults, looksLikeResults, parseResults } from './join-results.js'
export {
  assignedTextsOf,
  describeMissing,
  describeRuns,
  describeStudy,
  distributionIn,
  fieldNamesOf,
  formatStatistic,
  hasPassed,
  type Plotted,
  type PlottedSeries,
  plottedMeasures,
  plottedSeries
} from './measure-values.js'
export { describeActivity, type RunProgress } from './run-progress.js'
export { isVerdict, type RunSummary, summarizeCrash, summarizeRun } from './run-summary.js'
export { holdsSecrets } from './secret-values.js'
export {
  firstSeedOf,
  readStudy,
  readVariant,
  type Study,
  type Variant,
  type VariantSource,
  withFirstSeed
} from './study.js'
export { runsMax, StudyResults } from './study-results.js'
export { reportLines } from './text-report.js'
export { statisticOf, statistics } from './variant-report.js'
export { rejectIgnoredOptions } from './varied-options.js'
