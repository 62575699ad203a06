// Defines the RuntimeClass kind, which specifies a container runtime handler, its resource overhead, and the nodes that
// support it.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, type FieldError, labelName, nameColumn } from '../../object/index.js'
import type { ResourceList, Toleration } from '../core/pod-spec-interfaces.js'
import { checkOverhead } from '../core/pod-spec-validation/resources.js'
import { checkToleration } from '../core/pod-spec-validation/scheduling.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { validateImmutable } from '../validation.js'

export interface RuntimeClass extends ApiObject {
  handler: string
  overhead?: { podFixed?: ResourceList }
  scheduling?: { nodeSelector?: Record<string, string>; tolerations?: Toleration[] }
}

export const runtimeClassKind: Kind<RuntimeClass> = defineKind<RuntimeClass>({
  ...names.runtimeClasses,
  allowsUnqualifiedFinalizers: true,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  validate: validateClass,
  validateUpdate: ({ handler }, old) => validateImmutable('handler', handler, old.handler),
  columns: [nameColumn, column('Handler', 'What a node calls the runtime.'), ageColumn],
  cells: ({ metadata, handler }, nowMs) => [metadata.name ?? '', handler ?? '', age(metadata.creationTimestamp, nowMs)]
})

function validateClass({ handler = '', overhead, scheduling }: RuntimeClass, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  if (handler === '' && validator.gates.has('EmptyValuesRequired')) validator.required('handler')
  else for (const message of labelName(handler, false)) validator.invalid('handler', handler, message)
  validator.within('overhead', overhead?.podFixed, checkOverhead)
  validator.within('scheduling', scheduling, checkScheduling)
  return validator.errors
}

function checkScheduling(
  validator: FieldValidator,
  { nodeSelector, tolerations = [] }: NonNullable<RuntimeClass['scheduling']>
): void {
  validator.labels('nodeSelector', nodeSelector)
  // Before 1.35, upstream repeats `tolerations` in the error path, except in errors about duplicates.
  validator.each(
    validator.gates.has('RuntimeClassTolerationsPath') ? 'tolerations' : 'tolerations.tolerations',
    tolerations,
    checkToleration
  )
  const seen = new Set<string>()
  tolerations.forEach((toleration, index) => {
    const { key = '', operator = '', value = '', effect = '' } = toleration
    const identity = JSON.stringify([key, operator, value, effect])
    if (seen.has(identity)) validator.duplicate(`tolerations[${index}]`, toleration)
    seen.add(identity)
  })
}
