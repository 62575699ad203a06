// Defines the PriorityClass kind, which sets the priority of the pods that name it. The scheduler, the kubelet and
// admission use its value.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, type FieldError, nameColumn } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'

export interface PriorityClass extends ApiObject {
  description?: string
  globalDefault?: boolean
  preemptionPolicy?: string // Never, PreemptLowerPriority
  value: number
}

/** The built-in priority classes of every cluster (pkg/apis/scheduling/v1/helpers.go). */
export const systemPriorityClasses: readonly Omit<PriorityClass, 'apiVersion' | 'kind'>[] = [
  {
    metadata: { name: 'system-cluster-critical' },
    value: 2_000_000_000,
    description: 'For pods that the cluster needs, on whichever node.'
  },
  { metadata: { name: 'system-node-critical' }, value: 2_000_001_000, description: 'For pods that their node needs.' }
]

export const defaultPreemptionPolicy = 'PreemptLowerPriority'

export const priorityClassKind: Kind<PriorityClass> = defineKind<PriorityClass>({
  ...names.priorityClasses,
  defaults: priority => {
    priority.value ??= 0
    priority.preemptionPolicy ??= defaultPreemptionPolicy
  },
  generationChanged: () => false,
  validate: validateClass,
  validateUpdate: (priority, old) => {
    const validator = new FieldValidator()
    if (priority.value !== old.value) validator.forbidden('value', 'may not be changed in an update.')
    checkImmutable(validator, 'preemptionPolicy', priority.preemptionPolicy, old.preemptionPolicy)
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Value', 'The priority of pods of this class.', 'integer'),
    column('Global-Default', 'Whether pods that name no class are of this one.', 'boolean'),
    ageColumn,
    column('PreemptionPolicy', 'Whether others may have to go for such a pod.')
  ],
  cells: ({ metadata, value, globalDefault, preemptionPolicy }, nowMs) => [
    metadata.name ?? '',
    value,
    globalDefault ?? false,
    age(metadata.creationTimestamp, nowMs),
    preemptionPolicy ?? ''
  ]
})

const systemPrefix = 'system-'
const userValueMax = 1_000_000_000
const policies = [defaultPreemptionPolicy, 'Never']

function validateClass({
  metadata: { name = '' },
  value,
  globalDefault = false,
  preemptionPolicy
}: PriorityClass): readonly FieldError[] {
  const validator = new FieldValidator()
  if (name.startsWith(systemPrefix)) {
    const error = validateSystemClass(name, value, globalDefault)
    if (error !== undefined) {
      validator.forbidden(
        'metadata.name',
        `priority class names with '${systemPrefix}' prefix are reserved for system use only. error: ${error}`
      )
    }
  } else if (value > userValueMax)
    validator.forbidden('value', `maximum allowed value of a user defined priority is ${userValueMax}`)
  if (preemptionPolicy !== undefined) validator.oneOf('preemptionPolicy', preemptionPolicy, policies)
  return validator.errors
}

function validateSystemClass(name: string, value: number, globalDefault: boolean): string | undefined {
  const builtIn = systemPriorityClasses.find(candidate => candidate.metadata.name === name)
  if (builtIn === undefined) return `${name} is not a known system priority class`
  if (value !== builtIn.value) return `value of ${name} PriorityClass must be ${builtIn.value}`
  return globalDefault ? `globalDefault of ${name} PriorityClass must be false` : undefined
}
