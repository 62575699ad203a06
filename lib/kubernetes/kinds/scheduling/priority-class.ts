// Defines the PriorityClass kind, which sets the priority of the pods that name it. The scheduler, the kubelet and
// admission use its value.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, type FieldError, nameColumn } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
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
    const faults = new Faults()
    if (priority.value !== old.value) faults.forbidden('value', 'may not be changed in an update.')
    checkImmutable(faults, 'preemptionPolicy', priority.preemptionPolicy, old.preemptionPolicy)
    return faults.errors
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

function validateClass({ metadata: { name = '' }, value, globalDefault = false, preemptionPolicy }: PriorityClass): readonly FieldError[] {
  const faults = new Faults()
  if (name.startsWith(systemPrefix)) {
    const why = systemFault(name, value, globalDefault)
    if (why !== undefined) {
      faults.forbidden(
        'metadata.name',
        `priority class names with '${systemPrefix}' prefix are reserved for system use only. error: ${why}`
      )
    }
  } else if (value > userValueMax) faults.forbidden('value', `maximum allowed value of a user defined priority is ${userValueMax}`)
  if (preemptionPolicy !== undefined) faults.oneOf('preemptionPolicy', preemptionPolicy, policies)
  return faults.errors
}

function systemFault(name: string, value: number, globalDefault: boolean): string | undefined {
  const known = systemPriorityClasses.find(one => one.metadata.name === name)
  if (known === undefined) return `${name} is not a known system priority class`
  if (value !== known.value) return `value of ${name} PriorityClass must be ${known.value}`
  return globalDefault ? `globalDefault of ${name} PriorityClass must be false` : undefined
}
