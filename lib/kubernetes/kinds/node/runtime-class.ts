// Defines the RuntimeClass kind, which specifies a container runtime handler, its resource overhead, and the nodes that support it.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, type FieldError, labelName, nameColumn } from '../../object/index.js'
import { checkOverhead } from '../core/pod-rules/resources.js'
import { checkToleration } from '../core/pod-rules/scheduling.js'
import type { ResourceList, Toleration } from '../core/pod-spec.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { immutable } from '../validation.js'

export interface RuntimeClass extends ApiObject {
  handler: string
  overhead?: { podFixed?: ResourceList }
  scheduling?: { nodeSelector?: Record<string, string>; tolerations?: Toleration[] }
}

export const runtimeClassKind: Kind<RuntimeClass> = defineKind<RuntimeClass>({
  ...names.runtimeClasses,
  anyFinalizer: true,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  validate: validateClass,
  validateUpdate: ({ handler }, old) => immutable('handler', handler, old.handler),
  columns: [nameColumn, column('Handler', 'What a node calls the runtime.'), ageColumn],
  cells: ({ metadata, handler }, nowMs) => [metadata.name ?? '', handler ?? '', age(metadata.creationTimestamp, nowMs)]
})

function validateClass({ handler = '', overhead, scheduling }: RuntimeClass, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  if (handler === '' && faults.gates.has('EmptyValuesRequired')) faults.required('handler')
  else for (const fault of labelName(handler, false)) faults.invalid('handler', handler, fault)
  faults.within('overhead', overhead?.podFixed, checkOverhead)
  faults.within('scheduling', scheduling, checkScheduling)
  return faults.errors
}

function checkScheduling(faults: Faults, { nodeSelector, tolerations = [] }: NonNullable<RuntimeClass['scheduling']>): void {
  faults.labels('nodeSelector', nodeSelector)
  // Before 1.35, upstream repeats `tolerations` in the error path, except in errors about duplicates.
  faults.each(faults.gates.has('RuntimeClassTolerationsPath') ? 'tolerations' : 'tolerations.tolerations', tolerations, checkToleration)
  const seen = new Set<string>()
  tolerations.forEach((toleration, index) => {
    const { key = '', operator = '', value = '', effect = '' } = toleration
    const identity = JSON.stringify([key, operator, value, effect])
    if (seen.has(identity)) faults.duplicate(`tolerations[${index}]`, toleration)
    seen.add(identity)
  })
}
