// Finds the steps that a user names with `--without`, and leaves them out of an experiment.

import { faultKindOf } from '../../../faults/index.js'
import { ExperimentRunError, type Task } from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import {
  type ActionStep,
  type Experiment,
  ExperimentError,
  type ExperimentStep,
  flattenSteps,
  withNestedSteps
} from './experiment.js'

const listedStepsMax = 20

const nameOf = (step: ExperimentStep): string =>
  step.name ||
  flattenSteps([step])
    .map(({ name }) => name)
    .join(', ')

/** Returns a step's number and name, such as `step 2 (kill worker-1)`. A nested step has no number. */
export function describeStep({ steps }: Experiment, step: ExperimentStep): string {
  return steps.includes(step) ? `step ${steps.indexOf(step) + 1} (${nameOf(step)})` : `the step "${nameOf(step)}"`
}

/**
 * `reference` is the name of a step, or its number from 1. Throws an ExperimentError unless exactly one step matches.
 */
export function findStep(experiment: Experiment, reference: string): ExperimentStep {
  const { file, steps } = experiment
  const text = reference.trim()
  const named = (isSame: (name: string) => boolean): ExperimentStep[] =>
    withNestedSteps(steps).filter(({ name }) => name !== '' && isSame(name))
  const candidates = [
    named(name => name === text),
    named(name => name.toLowerCase() === text.toLowerCase()),
    steps.filter((_, index) => String(index + 1) === text)
  ]
  const [step, ...others] = candidates.find(matches => matches.length > 0) ?? []
  if (step !== undefined && others.length === 0) return step
  const problem = step === undefined ? 'has no step' : `has ${others.length + 1} steps named`
  const list = steps.slice(0, listedStepsMax).map((listed, index) => `  ${index + 1}  ${nameOf(listed)}`)
  if (steps.length > listedStepsMax) list.push(`  and so on, up to ${steps.length}`)
  throw new ExperimentError(
    [`${file} ${problem} ${JSON.stringify(text)}: give --without a step's number, or its own name`, ...list].join('\n')
  )
}

export const withoutSteps = (experiment: Experiment, references: readonly string[]): Experiment =>
  omitSteps(
    experiment,
    references.map(reference => findStep(experiment, reference))
  )

export function omitSteps(experiment: Experiment, steps: readonly ExperimentStep[]): Experiment {
  const omitted = new Set(flattenSteps(steps))
  const mark = (step: ExperimentStep): ExperimentStep => {
    if ('steps' in step) return { ...step, steps: step.steps.map(mark) }
    return omitted.has(step) ? { ...step, isOmitted: true } : step
  }
  return { ...experiment, steps: experiment.steps.map(mark) }
}

/**
 * A step may depend on an earlier one that was left out, so its error is then a result. A `heal` that finds no fault
 * has reached its goal.
 */
export function* withErrorAsResult(step: ActionStep, task: Task<ConditionResult>): Task<ConditionResult> {
  try {
    return yield* task
  } catch (error) {
    if (!(error instanceof ExperimentRunError)) throw error
    return { holds: step.verb === 'fault' && faultKindOf(step.fault).endsFaults === true, text: error.message }
  }
}
