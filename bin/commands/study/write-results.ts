// Prints the results of a study, and writes its page. If one of them fails, the other is still written, and results
// that cannot be printed are saved in a temporary folder.

import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { toPrintable } from '../../../lib/runtime/std/index.js'
import { plottedSeries, reportLines } from '../../../lib/tools/study/index.js'
import type { StudyReport } from '../../../lib/tools/study/report/index.js'
import { withNpxPrefix } from '../../npx-prefix.js'
import { describeError, printError, writeAllData } from '../../output.js'

export interface OutputOptions {
  readonly html?: string
  readonly output: 'text' | 'json' | 'csv' | 'series-csv'
}

const reportWidth = 80
const extensions = { text: 'txt', json: 'json', csv: 'csv', 'series-csv': 'csv' }
const loadFormats = () => import('../../../lib/tools/study/node/index.js')

/** Resolves to a description of each output that could not be written. */
export async function writeResults(report: StudyReport, options: OutputOptions): Promise<string[]> {
  const errors: string[] = []
  const record = (error: unknown): void => void errors.push(describeError(error))
  await printResults(report, options.output).catch(record)
  if (options.html !== undefined) await writePage(report, options.html).catch(record)
  return errors
}

export async function writePage(report: StudyReport, file: string): Promise<void> {
  writePrivateOutput(file, (await loadFormats()).renderStudyPage(report))
}

/** PowerShell decodes what it redirects with the console's code page, which keeps only ASCII intact. */
const escapeNonAscii = (json: string): string =>
  json.replace(/[^\0-~]/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)

async function formatResults(report: StudyReport, output: OutputOptions['output']): Promise<string> {
  if (output === 'json') return `${escapeNonAscii(JSON.stringify(report, null, 2))}\n`
  if (output === 'series-csv') return (await loadFormats()).formatSeriesCsv(report)
  if (output === 'csv') return (await loadFormats()).formatCsv(report)
  return withNpxPrefix(`${reportLines(report, reportWidth).join('\n')}\n`)
}

async function printResults(report: StudyReport, output: OutputOptions['output']): Promise<void> {
  const text = await formatResults(report, output)
  try {
    await writeAllData(text)
  } catch (error) {
    const file = path.join(mkdtempSync(path.join(tmpdir(), 'kabuki-study-')), `results.${extensions[output]}`)
    writeFileSync(file, toPrintable(text), { mode: 0o600 })
    throw new Error(`the results were saved in ${file}, because they could not be printed: ${describeError(error)}`)
  } finally {
    if (output.endsWith('csv')) for (const warning of report.warnings) printError(`warning: ${warning}`)
    if (output === 'csv' && plottedSeries(report).length > 0) printError('-o series-csv has the points of the series')
  }
}
