// Two Jobs: one that is kept, and one that is deleted a few seconds after it finishes.

import { resources } from '../../../../../kubernetes/client/index.js'
import type { Job } from '../../../../../kubernetes/kinds/index.js'
import { isConditionTrue } from '../../../../../kubernetes/object/index.js'
import { podTemplateOf } from '../user-objects.js'
import { isPodOf, type ManagedKind, type RandomBelow, randomImage } from './managed-kind.js'

export const completions = 3
const ttlSecondsMax = 10

export const isComplete = ({ status }: Job): boolean => isConditionTrue(status?.conditions, 'Complete')

function jobSpecOf(app: string, randomBelow: RandomBelow): object {
  const { metadata, spec } = podTemplateOf(app, randomImage(randomBelow))
  const annotations = { 'kabuki.dev/run-seconds': String(1 + randomBelow(5)) }
  // The backoff limit is high, because every pod that a fault kills counts as a failure.
  const template = { metadata: { ...metadata, annotations }, spec: { ...spec, restartPolicy: 'Never' } }
  return { completions, parallelism: 1 + randomBelow(completions), backoffLimit: 1000, template }
}

export const jobs: ManagedKind<Job> = {
  resource: resources.jobs,
  name: 'work',
  runsToCompletion: true,
  make: (app, randomBelow) => ({ spec: jobSpecOf(app, randomBelow) }),
  patch: randomBelow => ({ spec: { parallelism: 1 + randomBelow(completions) } }),
  findProblems(job, { pods }) {
    const { succeeded = 0, failed = 0 } = job.status ?? {}
    // A Job with failures need not be complete yet, because it backs off for up to ten minutes.
    if (isComplete(job) || failed > 0) return []
    const phases = pods.filter(pod => isPodOf(pod, job)).map(({ status }) => status?.phase)
    return [`job ${job.metadata.name}: ${succeeded} of ${completions}, pods: ${phases.join(' ')}`]
  }
}

export const ttlJobs: ManagedKind<Job> = {
  ...jobs,
  name: 'errand',
  isNeverDeleted: true,
  make: (app, randomBelow) => ({
    spec: { ...jobSpecOf(app, randomBelow), ttlSecondsAfterFinished: randomBelow(ttlSecondsMax) }
  })
}
