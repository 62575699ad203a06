// Validates the tolerations, affinity rules and topology spread constraints of a pod.

import { dns1123SubdomainFaults, type LabelSelector, labelName, labelValueFaults, qualifiedNameFaults } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import type {
  Affinity,
  NodeSelectorRequirement,
  NodeSelectorTerm,
  PodAffinity,
  PodAffinityTerm,
  Toleration,
  TopologySpreadConstraint
} from '../pod-spec.js'

const notPositive = 'must be greater than zero'
export const taintEffects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute']

export function checkToleration(faults: Faults, toleration: Toleration): void {
  const { key, operator = '', value = '', effect = '', tolerationSeconds } = toleration
  if (key) faults.match('key', key, qualifiedNameFaults)
  else if (operator !== 'Exists') {
    const detail = 'operator must be Exists when `key` is empty, which means "match all values and all keys"'
    faults.invalid('operator', operator, detail)
  }
  if (tolerationSeconds !== undefined && effect !== 'NoExecute') {
    faults.invalid('effect', effect, "effect must be 'NoExecute' when `tolerationSeconds` is set")
  }
  if (operator === '' || operator === 'Equal') {
    const wrong = labelValueFaults(value)
    if (wrong.length > 0) faults.invalid('operator', value, wrong.join(';'))
  } else if ((operator === 'Lt' || operator === 'Gt') && faults.gates.has('TolerationComparisonsKnown')) {
    // Upstream lists Lt and Gt as supported even while their feature gate is off.
    faults.notSupported('operator', operator, ['Equal', 'Exists', 'Lt', 'Gt'])
  } else if (operator !== 'Exists') faults.notSupported('operator', operator, ['Equal', 'Exists'])
  else if (value !== '') faults.invalid('operator', value, "value must be empty when `operator` is 'Exists'")
  if (effect !== '' && !taintEffects.includes(effect)) faults.notSupported('effect', effect, taintEffects)
}

export function checkAffinity(faults: Faults, { nodeAffinity, podAffinity, podAntiAffinity }: Affinity): void {
  faults.within('nodeAffinity', nodeAffinity, checkNodeAffinity)
  faults.within('podAffinity', podAffinity, checkPodAffinity)
  faults.within('podAntiAffinity', podAntiAffinity, checkPodAffinity)
}

function checkNodeAffinity(faults: Faults, affinity: NonNullable<Affinity['nodeAffinity']>): void {
  const required = affinity.requiredDuringSchedulingIgnoredDuringExecution
  faults.within('requiredDuringSchedulingIgnoredDuringExecution', required, checkNodeSelector)
  faults.each(
    'preferredDuringSchedulingIgnoredDuringExecution',
    affinity.preferredDuringSchedulingIgnoredDuringExecution,
    checkPreferredNode
  )
}

export function checkNodeSelector(faults: Faults, { nodeSelectorTerms: terms = [] }: { nodeSelectorTerms?: NodeSelectorTerm[] }): void {
  if (terms.length === 0) faults.required('nodeSelectorTerms', 'must have at least one node selector term')
  faults.each('nodeSelectorTerms', terms, checkNodeTerm, true)
}

function checkPreferredNode(faults: Faults, { weight, preference }: { weight?: number; preference?: NodeSelectorTerm }): void {
  checkWeight(faults, weight)
  faults.within('preference', preference, checkNodeTerm, false)
}

function checkWeight(faults: Faults, weight = 0): void {
  if (weight <= 0 || weight > 100) faults.invalid('weight', weight, 'must be in the range 1-100')
}

/** If `strict` is true, the values must be valid label values. Upstream does not require this for preferred terms. */
function checkNodeTerm(faults: Faults, term: NodeSelectorTerm, strict: boolean): void {
  faults.each('matchExpressions', term.matchExpressions, checkNodeRequirement, strict)
  faults.each('matchFields', term.matchFields, checkNodeField)
}

function checkNodeRequirement(faults: Faults, requirement: NodeSelectorRequirement, strict: boolean): void {
  const { key = '', operator = '', values = [] } = requirement
  switch (operator) {
    case 'In':
    case 'NotIn':
      if (values.length === 0) faults.required('values', "must be specified when `operator` is 'In' or 'NotIn'")
      break
    case 'Exists':
    case 'DoesNotExist':
      if (values.length > 0) faults.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
      break
    case 'Gt':
    case 'Lt':
      if (values.length !== 1) faults.required('values', "must be specified single value when `operator` is 'Lt' or 'Gt'")
      break
    default:
      faults.invalid('operator', operator, 'not a valid selector operator')
  }
  faults.match('key', key, qualifiedNameFaults)
  if (strict) for (let index = 0; index < values.length; index++) checkValue(faults, values[index] as string, index)
}

function checkValue(faults: Faults, value: string, index: number): void {
  for (const fault of labelValueFaults(value)) faults.invalid(`values[${index}]`, value, fault)
}

function checkNodeField(faults: Faults, { key = '', operator = '', values = [] }: NodeSelectorRequirement): void {
  if (operator !== 'In' && operator !== 'NotIn') faults.invalid('operator', operator, 'not a valid selector operator')
  else if (values.length !== 1) {
    faults.required('values', "must be only one value when `operator` is 'In' or 'NotIn' for node field selector")
  }
  if (key !== 'metadata.name') return faults.invalid('key', key, 'not a valid field selector key')
  faults.each('values', values, (_faults, value) => faults.match('', value, dns1123SubdomainFaults))
}

function checkPodAffinity(faults: Faults, affinity: PodAffinity): void {
  const { requiredDuringSchedulingIgnoredDuringExecution: required, preferredDuringSchedulingIgnoredDuringExecution: preferred } = affinity
  faults.each('requiredDuringSchedulingIgnoredDuringExecution', required, checkPodTerm)
  faults.each('preferredDuringSchedulingIgnoredDuringExecution', preferred, checkPreferredPods)
}

function checkPreferredPods(faults: Faults, { weight, podAffinityTerm }: { weight?: number; podAffinityTerm?: PodAffinityTerm }): void {
  checkWeight(faults, weight)
  faults.within('podAffinityTerm', podAffinityTerm ?? emptyTerm, checkPodTerm)
}

const emptyTerm: PodAffinityTerm = { topologyKey: '' }

function checkPodTerm(faults: Faults, term: PodAffinityTerm): void {
  const { labelSelector, namespaceSelector, namespaces, matchLabelKeys, mismatchLabelKeys, topologyKey = '' } = term
  faults.labelSelector('labelSelector', labelSelector)
  faults.labelSelector('namespaceSelector', namespaceSelector)
  for (const name of namespaces ?? []) for (const fault of labelName(name, false)) faults.invalid('namespace', name, fault)
  checkLabelKeys(faults, matchLabelKeys, mismatchLabelKeys, labelSelector)
  if (topologyKey === '') faults.required('topologyKey', 'can not be empty')
  faults.match('topologyKey', topologyKey, qualifiedNameFaults)
}

/** Validates `matchLabelKeys` and `mismatchLabelKeys`. For a pod, these keys have already been merged into the selector. */
function checkLabelKeys(
  faults: Faults,
  matching: readonly string[] | undefined,
  mismatching: readonly string[] | undefined,
  selector: LabelSelector | undefined
): void {
  if (matching === undefined && mismatching === undefined) return
  for (const [name, keys = []] of [['matchLabelKeys', matching] as const, ['mismatchLabelKeys', mismatching] as const]) {
    if (keys.length === 0) continue
    if (selector === undefined) faults.forbidden(name, 'must not be specified when labelSelector is not set')
    else faults.each(name, keys, (_faults, key) => faults.match('', key, qualifiedNameFaults))
  }
  const seen = new Set(Object.keys(selector?.matchLabels ?? {}))
  const [places, excluded] = [new Map(matching?.map((key, index) => [key, index])), new Set(mismatching)]
  for (const { key } of selector?.matchExpressions ?? []) {
    const index = places.get(key) ?? -1
    if (index >= 0 && seen.has(key)) faults.invalid(`[${index}]`, key, 'exists in both matchLabelKeys and labelSelector')
    seen.add(key)
  }
  matching?.forEach((key, index) => {
    if (!excluded.has(key)) return
    faults.invalid(`matchLabelKeys[${index}]`, key, 'exists in both matchLabelKeys and mismatchLabelKeys')
  })
}

const actions = ['DoNotSchedule', 'ScheduleAnyway']
const inclusions = ['Honor', 'Ignore']

const spreadKey = ({ topologyKey = '', whenUnsatisfiable = '' }: TopologySpreadConstraint): string =>
  `{${topologyKey}, ${whenUnsatisfiable}}`

export function checkSpreads(faults: Faults, constraints: readonly TopologySpreadConstraint[] | undefined): void {
  if (constraints === undefined) return
  faults.each('topologySpreadConstraints', constraints, checkSpread, new Map(constraints.map((one, index) => [spreadKey(one), index])))
}

function checkSpread(faults: Faults, constraint: TopologySpreadConstraint, lasts: ReadonlyMap<string, number>, index: number): void {
  const { maxSkew = 0, minDomains, topologyKey = '', whenUnsatisfiable = '' } = constraint
  if (maxSkew <= 0) faults.invalid('maxSkew', maxSkew, notPositive)
  if (topologyKey === '') faults.required('topologyKey', 'can not be empty')
  if (!actions.includes(whenUnsatisfiable)) faults.notSupported('whenUnsatisfiable', whenUnsatisfiable, actions)
  if ((lasts.get(spreadKey(constraint)) ?? 0) > index) faults.duplicate('{topologyKey, whenUnsatisfiable}', spreadKey(constraint))
  if (minDomains !== undefined) {
    if (minDomains <= 0) faults.invalid('minDomains', minDomains, notPositive)
    if (whenUnsatisfiable !== 'DoNotSchedule') {
      const detail = `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${whenUnsatisfiable}`
      faults.invalid('minDomains', minDomains, detail)
    }
  }
  faults.oneOfGiven('nodeAffinityPolicy', constraint.nodeAffinityPolicy, inclusions)
  faults.oneOfGiven('nodeTaintsPolicy', constraint.nodeTaintsPolicy, inclusions)
  checkLabelKeys(faults, constraint.matchLabelKeys, undefined, constraint.labelSelector)
  faults.labelSelector('labelSelector', constraint.labelSelector)
}
