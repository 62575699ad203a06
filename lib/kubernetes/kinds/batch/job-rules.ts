// Validates a Job spec, whether it belongs to a Job or to the template of a CronJob (pkg/apis/batch/validation).

import { byteLength, qualifiedNameFaults } from '../../object/index.js'
import { checkPodTemplate } from '../core/pod-validation.js'
import type { Faults } from '../faults.js'
import { checkDomainPath } from '../validation.js'
import { parseIndexes } from './indexes.js'
import type { JobSpec, PodConditionPattern, PodFailurePolicyRule, SuccessPolicyRule } from './job.js'

export const indexed = 'Indexed'
const completionModes = ['NonIndexed', indexed]

// These limits ensure that the completed and failed indexes fit into the status.
const indexedMax = 100_000
/** This lower limit applies if `backoffLimitPerIndex` is set and there are more than `indexedMax` completions. */
const indexedMaxWithRetries = 10_000

const managerBytesMax = 63
const policyRulesMax = 20
const exitCodesMax = 255
const conditionsMax = 20
const succeededIndexesBytesMax = 64 * 1024

const counts = [
  ...(['parallelism', 'completions', 'activeDeadlineSeconds', 'backoffLimit', 'ttlSecondsAfterFinished'] as const),
  ...(['backoffLimitPerIndex', 'maxFailedIndexes'] as const)
]

/** The validator must already be positioned at the spec. */
export function checkJobSpec(faults: Faults, spec: JobSpec): void {
  for (const name of counts) faults.nonNegative(name, spec[name])
  if (spec.maxFailedIndexes !== undefined && spec.backoffLimitPerIndex === undefined) {
    faults.required('backoffLimitPerIndex', 'when maxFailedIndexes is specified')
  }
  if (spec.managedBy !== undefined) {
    checkDomainPath(faults, 'managedBy', spec.managedBy)
    if (byteLength(spec.managedBy) > managerBytesMax) faults.tooLong('managedBy', managerBytesMax)
  }
  faults.oneOfGiven('completionMode', spec.completionMode, completionModes)
  if (spec.completionMode === indexed) checkIndexed(faults, spec)
  else if (spec.completionMode === undefined || spec.completionMode === 'NonIndexed') checkNotIndexed(faults, spec)
  if (spec.podFailurePolicy !== undefined) checkFailurePolicy(faults, spec, spec.podFailurePolicy.rules ?? [])
  if (spec.successPolicy !== undefined) checkSuccessPolicy(faults, spec, spec.successPolicy.rules ?? [])
  const replacements = spec.podFailurePolicy === undefined ? ['Failed', 'TerminatingOrFailed'] : ['Failed']
  faults.oneOfGiven('podReplacementPolicy', spec.podReplacementPolicy, replacements)
  faults.within('template', spec.template, checkPodTemplate)
  checkRestartPolicy(faults, spec)
}

function checkIndexed(faults: Faults, spec: JobSpec): void {
  const { completions, parallelism = 0, maxFailedIndexes: failuresMax } = spec
  if (completions === undefined) faults.required('completions', `when completion mode is ${indexed}`)
  if (parallelism > indexedMax) {
    faults.invalid('parallelism', parallelism, `must be less than or equal to ${indexedMax} when completion mode is ${indexed}`)
  }
  if (failuresMax !== undefined) {
    if (completions !== undefined && failuresMax > completions) {
      faults.invalid('maxFailedIndexes', failuresMax, 'must be less than or equal to completions')
    }
    if (failuresMax > indexedMax) faults.invalid('maxFailedIndexes', failuresMax, `must be less than or equal to ${indexedMax}`)
  }
  if ((completions ?? 0) <= indexedMax || spec.backoffLimitPerIndex === undefined) return
  const detail = `must be less than or equal to ${indexedMaxWithRetries} when completions are above ${indexedMax} and used with backoff limit per index`
  if (failuresMax === undefined) faults.required('maxFailedIndexes', `must be specified when completions is above ${indexedMax}`)
  if (parallelism > indexedMaxWithRetries) faults.invalid('parallelism', parallelism, detail)
  if ((failuresMax ?? 0) > indexedMaxWithRetries) faults.invalid('maxFailedIndexes', failuresMax, detail)
}

function checkNotIndexed(faults: Faults, spec: JobSpec): void {
  for (const name of ['backoffLimitPerIndex', 'maxFailedIndexes'] as const) {
    if (spec[name] !== undefined) faults.invalid(name, spec[name], 'requires indexed completion mode')
  }
}

function checkRestartPolicy(faults: Faults, { template, podFailurePolicy }: JobSpec): void {
  const name = 'template.spec.restartPolicy'
  const { restartPolicy: policy } = template.spec
  // `Always` is the default for pods, so it is reported as a missing value.
  if (!policy || policy === 'Always') faults.required(name, 'valid values: "OnFailure", "Never"')
  else if (policy !== 'OnFailure' && policy !== 'Never') faults.notSupported(name, policy, ['OnFailure', 'Never'])
  else if (podFailurePolicy !== undefined && policy !== 'Never') {
    faults.invalid(name, policy, 'only "Never" is supported when podFailurePolicy is specified')
  }
}

// Failure policy ----------------------------------------------------------------------------------

const actions = ['Count', 'FailIndex', 'FailJob', 'Ignore']
const operators = ['In', 'NotIn']
const conditionStates = ['False', 'True', 'Unknown']

/** The value is required and must be one of `choices`. The message lists them as Go prints a slice. */
function checkChoice(faults: Faults, name: string, value: string | undefined, choices: readonly string[]): void {
  if (!value) faults.required(name, `valid values: [${choices.map(choice => JSON.stringify(choice)).join(' ')}]`)
  else if (!choices.includes(value)) faults.notSupported(name, value, choices)
}

function checkFailurePolicy(faults: Faults, spec: JobSpec, rules: readonly PodFailurePolicyRule[]): void {
  const containers = new Set([...spec.template.spec.containers, ...(spec.template.spec.initContainers ?? [])].map(({ name }) => name))
  if (rules.length > policyRulesMax) faults.tooMany('podFailurePolicy.rules', rules.length, policyRulesMax)
  faults.each('podFailurePolicy.rules', rules, (_faults, { action, onExitCodes, onPodConditions = [] }) => {
    checkChoice(faults, 'action', action, actions)
    if (action === 'FailIndex' && spec.backoffLimitPerIndex === undefined) {
      faults.invalid('action', action, 'requires the backoffLimitPerIndex to be set')
    }
    faults.within('onExitCodes', onExitCodes, checkExitCodes, containers)
    if (onPodConditions.length > conditionsMax) faults.tooMany('onPodConditions', onPodConditions.length, conditionsMax)
    faults.each('onPodConditions', onPodConditions, checkCondition)
    if (onExitCodes !== undefined && onPodConditions.length > 0) {
      faults.wrong('', 'specifying both OnExitCodes and OnPodConditions is not supported')
    }
    if (onExitCodes === undefined && onPodConditions.length === 0) {
      faults.wrong('', 'specifying one of OnExitCodes and OnPodConditions is required')
    }
  })
}

function checkCondition(faults: Faults, { type = '', status }: PodConditionPattern): void {
  faults.match('type', type, qualifiedNameFaults)
  checkChoice(faults, 'status', status, conditionStates)
}

type ExitCodes = NonNullable<PodFailurePolicyRule['onExitCodes']>

function checkExitCodes(faults: Faults, { containerName, operator, values = [] }: ExitCodes, containers: ReadonlySet<string>): void {
  checkChoice(faults, 'operator', operator, operators)
  if (containerName !== undefined && !containers.has(containerName)) {
    faults.invalid('containerName', containerName, 'must be one of the container or initContainer names in the pod template')
  }
  if (values.length === 0) faults.invalid('values', values, 'at least one value is required')
  else if (values.length > exitCodesMax) faults.tooMany('values', values.length, exitCodesMax)
  const seen = new Set<number>()
  for (const [index, value] of values.entries()) {
    if (operator === 'In' && value === 0) faults.invalid(`values[${index}]`, value, 'must not be 0 for the In operator')
    if (seen.has(value)) faults.duplicate(`values[${index}]`, value)
    seen.add(value)
  }
  if (values.some((value, index) => index > 0 && (values[index - 1] as number) > value)) faults.invalid('values', values, 'must be ordered')
}

// Success policy ----------------------------------------------------------------------------------

function checkSuccessPolicy(faults: Faults, spec: JobSpec, rules: readonly SuccessPolicyRule[]): void {
  if (spec.completionMode !== indexed) {
    // Upstream's error message prints its internal type, with Go field names.
    const shown = rules.map(rule => ({ SucceededIndexes: rule.succeededIndexes ?? null, SucceededCount: rule.succeededCount ?? null }))
    return faults.invalid('successPolicy', { Rules: shown }, 'requires indexed completion mode')
  }
  faults.enter('successPolicy')
  if (rules.length === 0) faults.required('rules', 'at least one rules must be specified when the successPolicy is specified')
  if (rules.length > policyRulesMax) faults.tooMany('rules', rules.length, policyRulesMax)
  faults.each('rules', rules, checkSuccessRule, spec.completions ?? 0)
  faults.leave()
}

function checkSuccessRule(faults: Faults, { succeededCount: count, succeededIndexes: text }: SuccessPolicyRule, completions: number): void {
  if (count === undefined && text === undefined) {
    faults.required('', 'at least one of succeededCount or succeededIndexes must be specified')
  }
  let indexes = 0
  if (text !== undefined) {
    if (byteLength(text) > succeededIndexesBytesMax) faults.tooLong('succeededIndexes', succeededIndexesBytesMax)
    const parsed = parseIndexes(text, completions)
    if (parsed.ok) indexes = parsed.count
    else faults.invalid('succeededIndexes', text, `error parsing succeededIndexes: ${parsed.fault}`)
  }
  if (count === undefined) return
  faults.nonNegative('succeededCount', count)
  const most = 'must be less than or equal to'
  if (count > completions) faults.invalid('succeededCount', count, `${most} ${completions} (the number of specified completions)`)
  if (text !== undefined && count > indexes) {
    faults.invalid('succeededCount', count, `${most} ${indexes} (the number of indexes in the specified succeededIndexes field)`)
  }
}
