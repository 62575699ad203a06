// Runs the step `each`, and sums up the results of the steps that it repeats. Such a step is one check in the report,
// however many nodes its pool has.

import { formatCount } from '../../../runtime/std/index.js'
import { type ExperimentHost, ExperimentRunError, runConcurrently, type Task } from './cluster-interface.js'
import { type EachStep, flattenSteps, repetitionsMax } from './experiment.js'
import { findPool } from './pool-steps.js'
import type { ExperimentCheck, Repetition } from './report.js'

const shownRepetitionsMax = 5

/** The next node starts as soon as one has finished. If one fails, the others are cancelled. */
export function* repeatForNodes(
  host: ExperimentHost,
  { pool, atOnce, steps, path }: EachStep,
  runFor: (node: string) => Task<boolean>
): Task<boolean> {
  const { nodes } = yield* findPool(host, pool, `${path}.each.pool`)
  if (nodes.length === 0) throw new ExperimentRunError(`the pool ${pool} has no node at this step`, `${path}.each.pool`)
  const count = nodes.length * flattenSteps(steps).length
  if (count > repetitionsMax)
    throw new ExperimentRunError(
      `it would run ${count} steps, and the limit is ${repetitionsMax}: use fewer steps or a smaller pool`,
      path
    )
  const waiting = nodes.values()
  function* takeNodes(): Task<boolean> {
    for (const { name } of waiting) if (!(yield* runFor(name))) return false
    return true
  }
  return yield* runConcurrently(nodes.slice(0, atOnce).map(takeNodes))
}

/** Returns the check with one more repetition, which must have ended last. */
export function withRepetition(check: ExperimentCheck, latest: Repetition): ExperimentCheck {
  const repetitions = [...(check.repetitions ?? []), latest]
  const failed = repetitions.filter(({ result }) => result === 'failed')
  const told = failed.length > 0 ? failed : repetitions.filter(({ detail }) => detail !== '')
  const nodes = formatCount(repetitions.length, 'node')
  const lines = [
    failed.length > 0 ? `it failed for ${failed.length} of ${nodes}` : `it ran for ${nodes}`,
    ...told.slice(0, shownRepetitionsMax).map(({ node, detail }) => `${node}: ${detail}`),
    ...(told.length > shownRepetitionsMax ? [`and ${told.length - shownRepetitionsMax} more`] : [])
  ]
  const atMs = check.repetitions === undefined ? latest.atMs : Math.min(check.atMs, latest.atMs)
  return {
    ...check,
    result: failed.length > 0 ? 'failed' : 'passed',
    atMs,
    tookMs: latest.atMs + latest.tookMs - atMs,
    detail: lines.join('\n'),
    repetitions
  }
}
