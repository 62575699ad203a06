// Defines what `kabuki study` needs from the simulator or from threads.

import type { RunProgress, RunSummary, Variant } from '../../../lib/tools/study/index.js'

export interface StudyHost {
  /** How many runs can be in progress at once. */
  readonly jobs: number
  /** Describes the files that could not be written. */
  readonly writeErrors: readonly string[]
  /** Rejects if the run crashed or got stuck. */
  run(variant: Variant, seed: number, onProgress: (progress: RunProgress) => void): Promise<RunSummary>
  /** Returns the command that opens a finished run in the playground. */
  commandOf(variant: Variant, seed: number): string | undefined
  stop(): Promise<void>
}
