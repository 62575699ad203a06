// Defines the PodDisruptionBudget kind, which limits how many of the selected pods may be down because of voluntary
// disruptions.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  type IntOrString,
  type LabelSelector,
  nameColumn
} from '../../object/index.js'
import { checkConditions } from '../condition-validation.js'
import { defineKind, keepStatus, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkAtMost100Percent, checkCountOrPercent } from '../validation.js'

export interface PodDisruptionBudget extends ApiObject {
  spec: PodDisruptionBudgetSpec
  status?: PodDisruptionBudgetStatus
}

export interface PodDisruptionBudgetSpec {
  maxUnavailable?: IntOrString
  minAvailable?: IntOrString
  selector?: LabelSelector
  unhealthyPodEvictionPolicy?: string // AlwaysAllow, IfHealthyBudget
}

export interface PodDisruptionBudgetStatus {
  conditions?: Condition[]
  currentHealthy: number
  desiredHealthy: number
  disruptedPods?: Record<string, string>
  disruptionsAllowed: number
  expectedPods: number
  observedGeneration?: number
}

export const podDisruptionBudgetKind: Kind<PodDisruptionBudget> = defineKind<PodDisruptionBudget>({
  ...names.podDisruptionBudgets,
  validateName: () => [],
  allowsUnqualifiedFinalizers: true,
  allowUnconditionalUpdate: false,
  subresources: [statusSubresource('PodDisruptionBudget')],
  defaults: budget => {
    budget.spec ??= {}
  },
  prepareForCreate: budget => {
    budget.status = { currentHealthy: 0, desiredHealthy: 0, disruptionsAllowed: 0, expectedPods: 0 }
  },
  prepareForUpdate: keepStatus,
  generationChanged: specChanged,
  validate: validateBudget,
  validateStatusUpdate: ({ status }, _old, gates) => {
    const validator = new FieldValidator('status', gates)
    checkConditions(validator, status?.conditions)
    for (const name of countFields) validator.nonNegative(name, status?.[name])
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Min Available', 'How many pods must be there.'),
    column('Max Unavailable', 'How many pods may be missing.'),
    column('Allowed Disruptions', 'How many pods may be evicted now.', 'integer'),
    ageColumn
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    String(spec.minAvailable ?? 'N/A'),
    String(spec.maxUnavailable ?? 'N/A'),
    status?.disruptionsAllowed ?? 0,
    age(metadata.creationTimestamp, nowMs)
  ]
})

const countFields = ['disruptionsAllowed', 'currentHealthy', 'desiredHealthy', 'expectedPods'] as const
const policies = ['AlwaysAllow', 'IfHealthyBudget']

function validateBudget({ spec }: PodDisruptionBudget): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const { minAvailable, maxUnavailable, selector = null, unhealthyPodEvictionPolicy = null } = spec
  if (minAvailable !== undefined && maxUnavailable !== undefined) {
    // Upstream's error message prints its internal type, with Go field names.
    const displayed = {
      MinAvailable: minAvailable,
      Selector: selector,
      MaxUnavailable: maxUnavailable,
      UnhealthyPodEvictionPolicy: unhealthyPodEvictionPolicy
    }
    validator.invalid('', displayed, 'minAvailable and maxUnavailable cannot be both set')
  }
  for (const name of ['minAvailable', 'maxUnavailable'] as const) {
    const value = spec[name]
    checkCountOrPercent(validator, name, value)
    checkAtMost100Percent(validator, name, value)
  }
  validator.labelSelector('selector', spec.selector)
  validator.oneOfIfSet('unhealthyPodEvictionPolicy', spec.unhealthyPodEvictionPolicy, policies)
  return validator.errors
}
