// Builds a new pod for a Job from the Job's template and the pod's completion index.

import type { Container, Job, Pod } from '../../kinds/index.js'
import { type NewPod, podOf } from '../pods/pod-control.js'
import { countOf, failureCountAnnotation, ignoredCountAnnotation, indexAnnotation, trackingFinalizer } from './job-look.js'
import { judgeFailure } from './job-policies.js'

const prefixMax = 58 // A generated name has at most 63 characters, five of which are the random suffix.
const indexVariable = 'JOB_COMPLETION_INDEX'

/** `replaced` is the failed pod with the same index that the new pod replaces, if there is one. */
export function jobPod(job: Job, index: number | undefined, replaced: Pod | undefined): NewPod {
  const { metadata, spec } = podOf(job, job.spec.template)
  const finalizers = [...new Set([...(metadata.finalizers ?? []), trackingFinalizer])]
  if (index === undefined) return { metadata: { ...metadata, finalizers }, spec }
  const { name = '' } = job.metadata
  const suffix = `-${index}-`
  const failures = job.spec.backoffLimitPerIndex === undefined ? {} : failureCounts(job, replaced)
  return {
    metadata: {
      ...metadata,
      finalizers,
      generateName: name.slice(0, prefixMax - suffix.length) + suffix,
      annotations: { ...metadata.annotations, [indexAnnotation]: String(index), ...failures },
      labels: { ...metadata.labels, [indexAnnotation]: String(index) }
    },
    spec: {
      ...spec,
      hostname: `${name}-${index}`,
      containers: spec.containers.map(withIndex),
      ...(spec.initContainers === undefined ? {} : { initContainers: spec.initContainers.map(withIndex) })
    }
  }
}

function failureCounts(job: Job, replaced: Pod | undefined): Record<string, string> {
  if (replaced === undefined) return { [failureCountAnnotation]: '0' }
  const { counts } = judgeFailure(job, replaced)
  const ignored = countOf(replaced, ignoredCountAnnotation) + Number(!counts)
  return {
    [failureCountAnnotation]: String(countOf(replaced, failureCountAnnotation) + Number(counts)),
    ...(ignored === 0 ? {} : { [ignoredCountAnnotation]: String(ignored) })
  }
}

function withIndex(container: Container): Container {
  const { env = [] } = container
  if (env.some(({ name }) => name === indexVariable)) return container
  const variable = { name: indexVariable, valueFrom: { fieldRef: { fieldPath: `metadata.labels['${indexAnnotation}']` } } }
  return { ...container, env: [...env, variable] }
}
