// Builds a new pod for a Job from the Job's template and the pod's completion index.

import type { Container, Job, Pod } from '../../kinds/index.js'
import { type NewPod, podFromTemplate } from '../pods/pod-control.js'
import {
  failureCountAnnotation,
  ignoredCountAnnotation,
  indexAnnotation,
  parseCountAnnotation,
  trackingFinalizer
} from './classify-and-count-pods.js'
import { matchPodFailurePolicy } from './job-policies.js'

const namePrefixLengthMax = 58 // A generated name has at most 63 characters, five of which are the random suffix.
const indexVariable = 'JOB_COMPLETION_INDEX'

/** `replaced` is the failed pod with the same index that the new pod replaces, if there is one. */
export function buildJobPod(job: Job, index: number | undefined, replaced: Pod | undefined): NewPod {
  const { metadata, spec } = podFromTemplate(job, job.spec.template)
  const finalizers = [...new Set([...(metadata.finalizers ?? []), trackingFinalizer])]
  if (index === undefined) return { metadata: { ...metadata, finalizers }, spec }
  const { name = '' } = job.metadata
  const suffix = `-${index}-`
  const failures = job.spec.backoffLimitPerIndex === undefined ? {} : failureCountAnnotations(job, replaced)
  return {
    metadata: {
      ...metadata,
      finalizers,
      generateName: name.slice(0, namePrefixLengthMax - suffix.length) + suffix,
      annotations: { ...metadata.annotations, [indexAnnotation]: String(index), ...failures },
      labels: { ...metadata.labels, [indexAnnotation]: String(index) }
    },
    spec: {
      ...spec,
      hostname: `${name}-${index}`,
      containers: spec.containers.map(withIndexEnv),
      ...(spec.initContainers === undefined ? {} : { initContainers: spec.initContainers.map(withIndexEnv) })
    }
  }
}

function failureCountAnnotations(job: Job, replaced: Pod | undefined): Record<string, string> {
  if (replaced === undefined) return { [failureCountAnnotation]: '0' }
  const { countsAsFailure } = matchPodFailurePolicy(job, replaced)
  const ignored = parseCountAnnotation(replaced, ignoredCountAnnotation) + Number(!countsAsFailure)
  return {
    [failureCountAnnotation]: String(parseCountAnnotation(replaced, failureCountAnnotation) + Number(countsAsFailure)),
    ...(ignored === 0 ? {} : { [ignoredCountAnnotation]: String(ignored) })
  }
}

function withIndexEnv(container: Container): Container {
  const { env = [] } = container
  if (env.some(({ name }) => name === indexVariable)) return container
  const variable = {
    name: indexVariable,
    valueFrom: { fieldRef: { fieldPath: `metadata.labels['${indexAnnotation}']` } }
  }
  return { ...container, env: [...env, variable] }
}
