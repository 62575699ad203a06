// Validates the tolerations, affinity rules and topology spread constraints of a pod.

import {
  dns1123SubdomainErrors,
  type LabelSelector,
  labelName,
  labelValueErrors,
  qualifiedNameErrors
} from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import type {
  Affinity,
  NodeSelectorRequirement,
  NodeSelectorTerm,
  PodAffinity,
  PodAffinityTerm,
  Toleration,
  TopologySpreadConstraint
} from '../pod-spec-interfaces.js'

const notPositive = 'must be greater than zero'
export const taintEffects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute']

export function checkToleration(validator: FieldValidator, toleration: Toleration): void {
  const { key, operator = '', value = '', effect = '', tolerationSeconds } = toleration
  if (key) validator.match('key', key, qualifiedNameErrors)
  else if (operator !== 'Exists') {
    const detail = 'operator must be Exists when `key` is empty, which means "match all values and all keys"'
    validator.invalid('operator', operator, detail)
  }
  if (tolerationSeconds !== undefined && effect !== 'NoExecute') {
    validator.invalid('effect', effect, "effect must be 'NoExecute' when `tolerationSeconds` is set")
  }
  if (operator === '' || operator === 'Equal') {
    const errors = labelValueErrors(value)
    if (errors.length > 0) validator.invalid('operator', value, errors.join(';'))
  } else if ((operator === 'Lt' || operator === 'Gt') && validator.gates.has('TolerationComparisonsKnown')) {
    // Upstream lists Lt and Gt as supported even while their feature gate is off.
    validator.notSupported('operator', operator, ['Equal', 'Exists', 'Lt', 'Gt'])
  } else if (operator !== 'Exists') validator.notSupported('operator', operator, ['Equal', 'Exists'])
  else if (value !== '') validator.invalid('operator', value, "value must be empty when `operator` is 'Exists'")
  if (effect !== '' && !taintEffects.includes(effect)) validator.notSupported('effect', effect, taintEffects)
}

export function checkAffinity(
  validator: FieldValidator,
  { nodeAffinity, podAffinity, podAntiAffinity }: Affinity
): void {
  validator.within('nodeAffinity', nodeAffinity, checkNodeAffinity)
  validator.within('podAffinity', podAffinity, checkPodAffinity)
  validator.within('podAntiAffinity', podAntiAffinity, checkPodAffinity)
}

function checkNodeAffinity(validator: FieldValidator, affinity: NonNullable<Affinity['nodeAffinity']>): void {
  const required = affinity.requiredDuringSchedulingIgnoredDuringExecution
  validator.within('requiredDuringSchedulingIgnoredDuringExecution', required, checkNodeSelector)
  validator.each(
    'preferredDuringSchedulingIgnoredDuringExecution',
    affinity.preferredDuringSchedulingIgnoredDuringExecution,
    checkPreferredNode
  )
}

export function checkNodeSelector(
  validator: FieldValidator,
  { nodeSelectorTerms: terms = [] }: { nodeSelectorTerms?: NodeSelectorTerm[] }
): void {
  if (terms.length === 0) validator.required('nodeSelectorTerms', 'must have at least one node selector term')
  validator.each('nodeSelectorTerms', terms, checkNodeTerm, true)
}

function checkPreferredNode(
  validator: FieldValidator,
  { weight, preference }: { weight?: number; preference?: NodeSelectorTerm }
): void {
  checkWeight(validator, weight)
  validator.within('preference', preference, checkNodeTerm, false)
}

function checkWeight(validator: FieldValidator, weight = 0): void {
  if (weight <= 0 || weight > 100) validator.invalid('weight', weight, 'must be in the range 1-100')
}

/** If `strict` is true, the values must be valid label values. Upstream does not require this for preferred terms. */
function checkNodeTerm(validator: FieldValidator, term: NodeSelectorTerm, strict: boolean): void {
  validator.each('matchExpressions', term.matchExpressions, checkNodeRequirement, strict)
  validator.each('matchFields', term.matchFields, checkNodeField)
}

function checkNodeRequirement(validator: FieldValidator, requirement: NodeSelectorRequirement, strict: boolean): void {
  const { key = '', operator = '', values = [] } = requirement
  switch (operator) {
    case 'In':
    case 'NotIn':
      if (values.length === 0) validator.required('values', "must be specified when `operator` is 'In' or 'NotIn'")
      break
    case 'Exists':
    case 'DoesNotExist':
      if (values.length > 0)
        validator.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
      break
    case 'Gt':
    case 'Lt':
      if (values.length !== 1)
        validator.required('values', "must be specified single value when `operator` is 'Lt' or 'Gt'")
      break
    default:
      validator.invalid('operator', operator, 'not a valid selector operator')
  }
  validator.match('key', key, qualifiedNameErrors)
  if (strict) for (let index = 0; index < values.length; index++) checkValue(validator, values[index] as string, index)
}

function checkValue(validator: FieldValidator, value: string, index: number): void {
  for (const message of labelValueErrors(value)) validator.invalid(`values[${index}]`, value, message)
}

function checkNodeField(
  validator: FieldValidator,
  { key = '', operator = '', values = [] }: NodeSelectorRequirement
): void {
  if (operator !== 'In' && operator !== 'NotIn')
    validator.invalid('operator', operator, 'not a valid selector operator')
  else if (values.length !== 1) {
    validator.required('values', "must be only one value when `operator` is 'In' or 'NotIn' for node field selector")
  }
  if (key !== 'metadata.name') return validator.invalid('key', key, 'not a valid field selector key')
  validator.each('values', values, (_validator, value) => validator.match('', value, dns1123SubdomainErrors))
}

function checkPodAffinity(validator: FieldValidator, affinity: PodAffinity): void {
  const {
    requiredDuringSchedulingIgnoredDuringExecution: required,
    preferredDuringSchedulingIgnoredDuringExecution: preferred
  } = affinity
  validator.each('requiredDuringSchedulingIgnoredDuringExecution', required, checkPodTerm)
  validator.each('preferredDuringSchedulingIgnoredDuringExecution', preferred, checkPreferredPods)
}

function checkPreferredPods(
  validator: FieldValidator,
  { weight, podAffinityTerm }: { weight?: number; podAffinityTerm?: PodAffinityTerm }
): void {
  checkWeight(validator, weight)
  validator.within('podAffinityTerm', podAffinityTerm ?? emptyTerm, checkPodTerm)
}

const emptyTerm: PodAffinityTerm = { topologyKey: '' }

function checkPodTerm(validator: FieldValidator, term: PodAffinityTerm): void {
  const { labelSelector, namespaceSelector, namespaces, matchLabelKeys, mismatchLabelKeys, topologyKey = '' } = term
  validator.labelSelector('labelSelector', labelSelector)
  validator.labelSelector('namespaceSelector', namespaceSelector)
  for (const name of namespaces ?? [])
    for (const message of labelName(name, false)) validator.invalid('namespace', name, message)
  checkLabelKeys(validator, matchLabelKeys, mismatchLabelKeys, labelSelector)
  if (topologyKey === '') validator.required('topologyKey', 'can not be empty')
  validator.match('topologyKey', topologyKey, qualifiedNameErrors)
}

/**
 * Validates `matchLabelKeys` and `mismatchLabelKeys`. For a pod, these keys have already been merged into the selector.
 */
function checkLabelKeys(
  validator: FieldValidator,
  matching: readonly string[] | undefined,
  mismatching: readonly string[] | undefined,
  selector: LabelSelector | undefined
): void {
  if (matching === undefined && mismatching === undefined) return
  for (const [name, keys = []] of [
    ['matchLabelKeys', matching] as const,
    ['mismatchLabelKeys', mismatching] as const
  ]) {
    if (keys.length === 0) continue
    if (selector === undefined) validator.forbidden(name, 'must not be specified when labelSelector is not set')
    else validator.each(name, keys, (_validator, key) => validator.match('', key, qualifiedNameErrors))
  }
  const seen = new Set(Object.keys(selector?.matchLabels ?? {}))
  const [indexByKey, excluded] = [new Map(matching?.map((key, index) => [key, index])), new Set(mismatching)]
  for (const { key } of selector?.matchExpressions ?? []) {
    const index = indexByKey.get(key) ?? -1
    if (index >= 0 && seen.has(key))
      validator.invalid(`[${index}]`, key, 'exists in both matchLabelKeys and labelSelector')
    seen.add(key)
  }
  matching?.forEach((key, index) => {
    if (!excluded.has(key)) return
    validator.invalid(`matchLabelKeys[${index}]`, key, 'exists in both matchLabelKeys and mismatchLabelKeys')
  })
}

const actions = ['DoNotSchedule', 'ScheduleAnyway']
const inclusionPolicies = ['Honor', 'Ignore']

const spreadKey = ({ topologyKey = '', whenUnsatisfiable = '' }: TopologySpreadConstraint): string =>
  `{${topologyKey}, ${whenUnsatisfiable}}`

export function checkSpreadConstraints(
  validator: FieldValidator,
  constraints: readonly TopologySpreadConstraint[] | undefined
): void {
  if (constraints === undefined) return
  validator.each(
    'topologySpreadConstraints',
    constraints,
    checkSpreadConstraint,
    new Map(constraints.map((constraint, index) => [spreadKey(constraint), index]))
  )
}

function checkSpreadConstraint(
  validator: FieldValidator,
  constraint: TopologySpreadConstraint,
  lastIndexByKey: ReadonlyMap<string, number>,
  index: number
): void {
  const { maxSkew = 0, minDomains, topologyKey = '', whenUnsatisfiable = '' } = constraint
  if (maxSkew <= 0) validator.invalid('maxSkew', maxSkew, notPositive)
  if (topologyKey === '') validator.required('topologyKey', 'can not be empty')
  if (!actions.includes(whenUnsatisfiable)) validator.notSupported('whenUnsatisfiable', whenUnsatisfiable, actions)
  if ((lastIndexByKey.get(spreadKey(constraint)) ?? 0) > index)
    validator.duplicate('{topologyKey, whenUnsatisfiable}', spreadKey(constraint))
  if (minDomains !== undefined) {
    if (minDomains <= 0) validator.invalid('minDomains', minDomains, notPositive)
    if (whenUnsatisfiable !== 'DoNotSchedule') {
      const detail = `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${whenUnsatisfiable}`
      validator.invalid('minDomains', minDomains, detail)
    }
  }
  validator.oneOfIfSet('nodeAffinityPolicy', constraint.nodeAffinityPolicy, inclusionPolicies)
  validator.oneOfIfSet('nodeTaintsPolicy', constraint.nodeTaintsPolicy, inclusionPolicies)
  checkLabelKeys(validator, constraint.matchLabelKeys, undefined, constraint.labelSelector)
  validator.labelSelector('labelSelector', constraint.labelSelector)
}
