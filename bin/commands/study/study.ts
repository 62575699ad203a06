// `kabuki study FILE` runs an experiment for each variant and each seed, and prints how its measures are distributed.
// With a second file or `--without`, it also prints how the two sides differ. Saved results are joined instead.
//
// A failed check is a result, so the exit code is 0 unless a run had no verdict, the file is invalid or an output
// could not be written, which give 2.

import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, printError } from '../../output.js'
import { Progress } from '../../progress.js'
import { runOrJoin, type StudyOptions } from './run-study.js'
import { writeResults } from './write-results.js'

const noVerdictCode = 2

export async function study(files: readonly string[], options: StudyOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  try {
    const running = runOrJoin(files, options, { signal, onProgress: ({ text }) => progress.update(text) })
    const { report, writeErrors } = await running.finally(() => progress.end())
    const errors = [...writeErrors, ...(await writeResults(report, options))]
    for (const error of errors) printError(error)
    const lacksVerdict = report.isComplete && report.variants.some(({ results }) => results.includes('error'))
    if (lacksVerdict || errors.length > 0) process.exitCode = noVerdictCode
  } catch (error) {
    for (const line of describeError(error).split('\n')) printError(line)
    process.exitCode = noVerdictCode
  }
  exitWhenWritten() // Interrupted connections may keep the process alive.
}
