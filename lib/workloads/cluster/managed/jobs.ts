// Two Jobs: one that is kept, and one that is deleted a few seconds after it finishes.

import { resources } from '../../../kubernetes/client/index.js'
import type { Job } from '../../../kubernetes/kinds/index.js'
import { isConditionTrue } from '../../../kubernetes/object/index.js'
import { podTemplateOf } from '../user-objects.js'
import { type Below, imageOf, isPodOf, type ManagedKind } from './managed-kind.js'

export const completions = 3
const lingerSecondsMax = 10

export const isComplete = ({ status }: Job): boolean => isConditionTrue(status?.conditions, 'Complete')

function workOf(app: string, below: Below): object {
  const { metadata, spec } = podTemplateOf(app, imageOf(below))
  const annotations = { 'kabuki.dev/run-seconds': String(1 + below(5)) }
  // The backoff limit is high, because every pod that a fault kills counts as a failure.
  const template = { metadata: { ...metadata, annotations }, spec: { ...spec, restartPolicy: 'Never' } }
  return { completions, parallelism: 1 + below(completions), backoffLimit: 1000, template }
}

export const jobs: ManagedKind<Job> = {
  resource: resources.jobs,
  name: 'work',
  isWork: true,
  make: (app, below) => ({ spec: workOf(app, below) }),
  patch: below => ({ spec: { parallelism: 1 + below(completions) } }),
  missing(job, { pods }) {
    const { succeeded = 0, failed = 0 } = job.status ?? {}
    // A Job with failures need not be complete yet, because it backs off for up to ten minutes.
    if (isComplete(job) || failed > 0) return []
    const phases = pods.filter(pod => isPodOf(pod, job)).map(({ status }) => status?.phase)
    return [`job ${job.metadata.name}: ${succeeded} of ${completions}, pods: ${phases.join(' ')}`]
  }
}

export const passingJobs: ManagedKind<Job> = {
  ...jobs,
  name: 'errand',
  isLeft: true,
  make: (app, below) => ({ spec: { ...workOf(app, below), ttlSecondsAfterFinished: below(lingerSecondsMax) } })
}
