// Formats a report as JUnit XML. Each finding is one failing test case, however many plans showed it, and each plan is
// a test case too.

import { formatJunitXml, type TestCase } from '../../../tools/findings/index.js'
import type { Report, ReportedFinding, ReportedPlan } from './report.js'
import { findingLines, formatReportText } from './report-text.js'

export function formatJunitReport(report: Report): string {
  const { findings, unconfirmed, accepted, notes, plans, result, error, doubts } = report
  const attributes = { classname: 'explore', name: 'it comes to a verdict' }
  const text = formatReportText(report)
  const problem: TestCase = { attributes, result: 'error', message: error?.message ?? doubts.join('; '), text }
  const cases = [
    ...findings.map(finding => findingCase(finding, 'failure', 'FINDING')),
    ...unconfirmed.map(finding => findingCase(finding, 'error', 'UNCONFIRMED')),
    ...accepted.map(finding => findingCase(finding, 'skipped', 'Accepted')),
    ...notes.map(finding => findingCase(finding, 'skipped', 'Note')),
    ...plans.map(planCase),
    ...(result === 'error' ? [problem] : [])
  ]
  return formatJunitXml('kabuki explore', report.tookMs, cases, text)
}

const findingCase = (finding: ReportedFinding, result: TestCase['result'], heading: string): TestCase => ({
  attributes: { classname: 'explore.findings', name: finding.id },
  result,
  message: result === 'failure' ? finding.title : `${heading}: ${finding.title}`,
  text: findingLines(heading, finding).join('\n')
})

const skipReasons = {
  alarm: 'its alarm is part of a finding or a note',
  'not-fired': 'its fault did not fire',
  'not-played': 'it was not run'
}

function planCase({ id, outcome, tookMs, why }: ReportedPlan): TestCase {
  const attributes = { classname: 'explore.plans', name: id, time: tookMs / 1000 }
  if (outcome === 'passed') return { attributes, result: 'passed' }
  if (outcome === 'undecided') return { attributes, result: 'error', message: why ?? 'its result is undecided' }
  return { attributes, result: 'skipped', message: [skipReasons[outcome], why ?? []].flat().join(': ') }
}
