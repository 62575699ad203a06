// The result of a study, as `-o json` prints it and `study()` returns it. This folder has only types, which the package
// ships.

export type { BySide, Comparison, Difference, Ending, Side, Wait } from './comparison.js'
export type {
  Distribution,
  FailureReport,
  MarkReport,
  RunReference,
  SeriesReport,
  Statistic,
  StudyReport,
  VariantReport,
  WarningReport
} from './study-report.js'
