// Adds the steps of `--resize`, which expand the volumes of the user's custom objects and scale them up and down.

import { type ApiObject, deepEqual } from '../../../kubernetes/object/index.js'
import type { KubernetesObject } from '../../index.js'
import { expandVolumes, type FieldSchema, scaleBy } from '../analysis/index.js'
import { findVersion } from './discover-samples.js'
import type { OperatorSettings } from './operator-settings.js'
import type { WorkloadStep } from './options-progress-and-result.js'
import { freshSteps, objectsInSteps } from './updates/update-plans.js'

/**
 * The count after `scale-down` differs from the first, so that an operator that misses `scale-up` still has work to do.
 */
const edits: Readonly<Record<string, (sample: ApiObject, schema: FieldSchema) => ApiObject>> = {
  'expand-volumes': expandVolumes,
  'scale-up': (sample, schema) => scaleBy(sample, schema, 2),
  'scale-down': (sample, schema) => scaleBy(sample, schema, -1),
  'scale-up-again': (sample, schema) => scaleBy(sample, schema, 1)
}

export function withResizeSteps(settings: OperatorSettings): OperatorSettings {
  const { workload, installation } = settings
  const crds = installation.objects.map(({ object }) => object)
  const steps: WorkloadStep[] = [...workload.steps]
  for (const [name, edit] of Object.entries(edits)) {
    if (steps.some(step => step.name === name))
      throw new Error(`--resize adds a step named ${name}: rename yours, or omit --resize`)
    const objects = objectsInSteps(freshSteps(steps)).flatMap(object => {
      const schema = findVersion(crds, object)?.schema?.openAPIV3Schema as FieldSchema | undefined
      const edited = schema === undefined ? object : (edit(object, schema) as KubernetesObject)
      return deepEqual(edited, object) ? [] : edited
    })
    if (objects.length > 0) steps.push({ name, objects })
  }
  if (steps.length > workload.steps.length) return { ...settings, workload: { ...workload, steps } }
  throw new Error(
    '--resize found no replica count or volume size: set one in the sample and pass its CRD, or write the updates as steps'
  )
}
