// Parses what an experiment measures: the fields `measure` and `since` of a step, and the step `count`.

import type { ConfigReader } from '../../../kubernetes/object/index.js'
import { readCondition, readSelection } from './expected-condition.js'
import {
  type Counted,
  type Experiment,
  type ExperimentStep,
  floodCounts,
  type Measure,
  measuresMax,
  startsMeasures,
  withNestedSteps
} from './experiment.js'
import { electedRoles } from './leader-changes.js'
import { isBounded, readRequiredText } from './value-parsers.js'

export function readMeasure(fields: ConfigReader, isRequired: boolean): Measure | undefined {
  const since = fields.text('since') || undefined
  if (fields.has('measure') || fields.names.includes('measure') || isRequired)
    return { name: readRequiredText(fields, 'measure', 'the name of the result'), since }
  if (since !== undefined) fields.fault('since', 'says where a measure begins: add `measure`')
  return undefined
}

export function readCounted(fields: ConfigReader): Counted {
  const counted = readCountedFields(fields)
  fields.endWithChoices()
  return counted
}

function readCountedFields(fields: ConfigReader): Counted {
  if (fields.has('writes')) return { type: 'writes', selection: readSelection(fields, 'writes') }
  for (const type of ['failedCalls', 'longestOutage'] as const)
    if (fields.has(type)) return { type, probe: readRequiredText(fields, type, 'the name of a probe') }
  if (fields.has('leaderChanges')) return readLeaderChanges(fields)
  if (fields.has('flood')) return readFloodCount(fields)
  const condition = readCondition(fields)
  if (isBounded(condition.count)) fields.fault('', 'takes no bounds: to check a number, use `expect`')
  return { type: 'objects', condition }
}

function readLeaderChanges(fields: ConfigReader): Counted {
  const role = electedRoles.find(name => name === fields.raw('leaderChanges'))
  if (role === undefined) fields.fault('leaderChanges', `must be one of ${electedRoles.join(', ')}`)
  return { type: 'leaderChanges', role: role ?? 'store' }
}

function readFloodCount(fields: ConfigReader): Counted {
  const id = readRequiredText(fields, 'flood', 'the id of a flood')
  const text = fields.text('of')
  const of = floodCounts.find(name => name === text)
  if (of === undefined) fields.fault('of', `must be one of ${floodCounts.join(', ')}`)
  return { type: 'flood', id, of: of ?? 'sent' }
}

/** Reports the measures that have no start, or that name a step or a probe which the experiment lacks. */
export function validateMeasures(fields: ConfigReader, { steps: groups, probes }: Experiment): void {
  const steps = withNestedSteps(groups)
  const names = new Set<string>()
  for (const [index, step] of steps.entries()) {
    if (step.measure === undefined) continue
    const { name } = step.measure
    if (names.has(name)) fields.fault(`${step.path}.measure`, 'is the name of an earlier measure')
    names.add(name)
    if (names.size === measuresMax + 1)
      fields.fault(step.path, `an experiment can have at most ${measuresMax} measures`)
    validateStart(fields, step, steps.slice(0, index + 1))
    if (step.verb === 'count' && step.counted.type === 'flood')
      validateFlood(fields, step, step.counted.id, steps.slice(0, index))
    if (step.verb !== 'count' || !('probe' in step.counted)) continue
    if (step.counted.type === 'longestOutage' && step.measure.since !== undefined)
      fields.fault(`${step.path}.since`, 'does not apply, because the longest outage is that of the whole run so far')
    const probeNames = probes.map(probe => probe.name)
    if (!probeNames.includes(step.counted.probe))
      fields.fault(
        `${step.path}.count.${step.counted.type}`,
        `names no probe; the probes are: ${probeNames.join(', ') || 'none'}`
      )
  }
}

function validateFlood(
  fields: ConfigReader,
  step: ExperimentStep,
  id: string,
  earlierSteps: readonly ExperimentStep[]
): void {
  if (!earlierSteps.some(other => other.verb === 'fault' && other.fault.action === 'flood' && other.fault.id === id))
    fields.fault(`${step.path}.count.flood`, 'must be the `id` of an earlier flood')
  if (step.measure?.since !== undefined)
    fields.fault(`${step.path}.since`, "does not apply, because a flood's requests are counted from its start")
}

function validateStart(fields: ConfigReader, step: ExperimentStep, stepsSoFar: readonly ExperimentStep[]): void {
  const since = step.measure?.since
  if (since === undefined) {
    if (step.verb !== 'count' && !('steps' in step) && !stepsSoFar.some(startsMeasures))
      fields.fault(`${step.path}.measure`, 'follows no fault: give an earlier step a `name`, and add `since: NAME`')
  } else if (step.verb === 'count' && step.counted.type === 'objects')
    fields.fault(`${step.path}.since`, 'does not apply, because objects are counted as they are at this step')
  else if (!stepsSoFar.some(({ name }) => name === since))
    fields.fault(`${step.path}.since`, 'must be the `name` of this step or of an earlier one')
}
