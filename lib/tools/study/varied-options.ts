// Finds the options of the cluster that a study varies, so that a host can reject those that it would not apply.

import { type Experiment, ExperimentError, formatProblemAt } from '../chaos/experiment/index.js'
import { startsWithField } from './field-path.js'
import type { Study } from './study.js'

/** Returns why a value of this option would have no effect, if it would have none. */
type FindObstacle = (name: string, experiment: Experiment) => string | undefined

/** Throws an ExperimentError if a row would be labelled with a value of an option that its runs do not use. */
export function rejectIgnoredOptions({ variants }: Study, findObstacle: FindObstacle): void {
  for (const { assignments, experiment } of variants)
    for (const name of Object.keys(experiment.cluster ?? {})) {
      const isVaried = assignments.some(({ path }) => spellingsOf(name).some(field => isWithin(path, field)))
      const obstacle = isVaried ? findObstacle(name, experiment) : undefined
      if (obstacle !== undefined)
        throw new ExperimentError(formatProblemAt(experiment, `cluster.${name}`, `cannot vary, because ${obstacle}`))
    }
}

const spellingsOf = (name: string): string[] => [`cluster.${name}`, `cluster.${name.replace(/Ms$/, '')}`]
const isWithin = (path: string, field: string): boolean => path === 'cluster' || startsWithField(path, field)
