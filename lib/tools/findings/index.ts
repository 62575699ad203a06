// The verdict and the findings of `chaos run`, `explore`, `sim` and `check` (docs/reference/findings.md). This folder
// does no I/O.

export { formatAcceptLines, parseAcceptFile } from './accept-file.js'
export { type Finding, findingId, mergeFindings, type PodChain, violationFindings } from './finding.js'
export { findingsHtml, verdictWords } from './html.js'
export { formatJunitXml, type TestCase } from './junit.js'
export {
  acceptedLines,
  fieldLines,
  findingsText,
  hangingIndent,
  shortFindingsText,
  unwrappedFieldLines
} from './text.js'
export { exitCodeOf, type Judgement, judge, type Verdict, verdictOf } from './verdict.js'
