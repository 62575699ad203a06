// Finds what an export lacks, and which answers of a run that could have changed (docs/reference/scenarios.md). This
// folder does no I/O.

export { describeAssumptions } from './assumptions.js'
export { findGaps, type Gap } from './gaps.js'
export { describeWithheld, isWithheld, type Withheld, withhold } from './withholding.js'
