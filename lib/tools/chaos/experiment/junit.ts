// Formats an experiment's report as JUnit XML, with one test case per check. Notes and warnings are the suite's output.

import { formatJunitXml, type TestCase } from '../../findings/index.js'
import type { ExperimentCheck, ExperimentReport } from './report.js'
import { workloadRemarks } from './workload/workload-report.js'

export function formatJunitReport({
  file,
  question,
  clusterTookMs,
  checks,
  workload,
  notes,
  warnings,
  errors
}: ExperimentReport): string {
  const problem: TestCase = {
    attributes: { classname: file, name: 'the experiment runs' },
    result: 'error',
    message: errors.join('\n')
  }
  const cases = [...checks.map(check => toTestCase(check, file)), ...(errors.length === 0 ? [] : [problem])]
  const output = [
    ...(workload?.failovers ? workloadRemarks(workload) : []),
    ...notes,
    ...warnings.map(warning => `warning: ${warning}`)
  ]
  return formatJunitXml(question || file, clusterTookMs, cases, output.join('\n'))
}

function toTestCase(check: ExperimentCheck, file: string): TestCase {
  const { group, name, line, result, excuse, clusterTookMs, detail } = check
  // The line number gives identical steps distinct names.
  const attributes = {
    classname: file,
    name: `${group}, line ${line}: ${name}`,
    file,
    line,
    time: clusterTookMs / 1000
  }
  if (excuse !== undefined) return { attributes, result: 'skipped', message: `${excuse}: ${detail}` }
  if (result === 'failed') return { attributes, result: 'failure', message: detail, text: `${file}:${line}: ${detail}` }
  return result === 'passed' ? { attributes, result, text: detail } : { attributes, result }
}
