// Given: an experiment that comes from the page as text, and how far its run is.
//
// Guarantee: it can name no file but those that came with it, and it runs no command.

import { isMap } from '../../kubernetes/object/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { type Experiment, ExperimentError } from './experiment.js'
import { readExperiment } from './reader.js'
import type { Check, Report } from './report.js'
import { refuseCommands } from './run.js'

export interface GivenExperiment {
  /** What messages and the report call it. */
  readonly file: string
  readonly text: string
  /** The texts of the files that it may name. */
  readonly files: Readonly<Record<string, string>>
}

export interface Progress {
  readonly file: string
  readonly doing: string
  /** Those that are not judged yet are `skipped`. */
  readonly checks: readonly Check[]
  /** It is over. */
  readonly report?: Report
}

export const seedDefault = 1
const fileLengthMax = 256

/** Takes a `GivenExperiment` from elsewhere. Throws an ExperimentError. */
export function readGiven(given: unknown): Experiment {
  const { file = 'experiment.yaml', text, files = {} } = isMap(given) ? given : { text: undefined }
  if (typeof file !== 'string' || file.length > fileLengthMax || typeof text !== 'string' || !isMap(files))
    throw new ExperimentError('an experiment comes as `text`, perhaps with the name of its `file` and the texts of its `files`')
  const experiment = readExperiment(file, text, name => {
    const found = getOwn(files, name)
    if (typeof found === 'string') return found
    throw new Error(`the page reads no files: write the objects of ${name} in place, or use \`kabuki chaos run\``)
  })
  refuseCommands(experiment, 'the page runs no programs: use the steps apply, patch, delete and drain, or `kabuki chaos run`')
  return experiment
}
