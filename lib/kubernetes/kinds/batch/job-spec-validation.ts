// Validates a Job spec, whether it belongs to a Job or to the template of a CronJob (pkg/apis/batch/validation).

import { byteLength, qualifiedNameErrors } from '../../object/index.js'
import { checkPodTemplate } from '../core/pod-validation.js'
import type { FieldValidator } from '../field-validator.js'
import { checkDomainPath } from '../validation.js'
import type { JobSpec, PodConditionPattern, PodFailurePolicyRule, SuccessPolicyRule } from './job.js'
import { parseIndexes } from './job-index-lists.js'

export const indexedMode = 'Indexed'
const completionModes = ['NonIndexed', indexedMode]

// These limits ensure that the completed and failed indexes fit into the status.
const indexedMax = 100_000
/** This lower limit applies if `backoffLimitPerIndex` is set and there are more than `indexedMax` completions. */
const indexedMaxWithRetries = 10_000

const managerBytesMax = 63
const policyRulesMax = 20
const exitCodesMax = 255
const conditionsMax = 20
const succeededIndexesBytesMax = 64 * 1024

const countFields = [
  ...(['parallelism', 'completions', 'activeDeadlineSeconds', 'backoffLimit', 'ttlSecondsAfterFinished'] as const),
  ...(['backoffLimitPerIndex', 'maxFailedIndexes'] as const)
]

/** The validator must already be positioned at the spec. */
export function checkJobSpec(validator: FieldValidator, spec: JobSpec): void {
  for (const name of countFields) validator.nonNegative(name, spec[name])
  if (spec.maxFailedIndexes !== undefined && spec.backoffLimitPerIndex === undefined) {
    validator.required('backoffLimitPerIndex', 'when maxFailedIndexes is specified')
  }
  if (spec.managedBy !== undefined) {
    checkDomainPath(validator, 'managedBy', spec.managedBy)
    if (byteLength(spec.managedBy) > managerBytesMax) validator.tooLong('managedBy', managerBytesMax)
  }
  validator.oneOfIfSet('completionMode', spec.completionMode, completionModes)
  if (spec.completionMode === indexedMode) checkIndexed(validator, spec)
  else if (spec.completionMode === undefined || spec.completionMode === 'NonIndexed') checkNotIndexed(validator, spec)
  if (spec.podFailurePolicy !== undefined) checkFailurePolicy(validator, spec, spec.podFailurePolicy.rules ?? [])
  if (spec.successPolicy !== undefined) checkSuccessPolicy(validator, spec, spec.successPolicy.rules ?? [])
  const replacements = spec.podFailurePolicy === undefined ? ['Failed', 'TerminatingOrFailed'] : ['Failed']
  validator.oneOfIfSet('podReplacementPolicy', spec.podReplacementPolicy, replacements)
  validator.within('template', spec.template, checkPodTemplate)
  checkRestartPolicy(validator, spec)
}

function checkIndexed(validator: FieldValidator, spec: JobSpec): void {
  const { completions, parallelism = 0, maxFailedIndexes: failuresMax } = spec
  if (completions === undefined) validator.required('completions', `when completion mode is ${indexedMode}`)
  if (parallelism > indexedMax) {
    validator.invalid(
      'parallelism',
      parallelism,
      `must be less than or equal to ${indexedMax} when completion mode is ${indexedMode}`
    )
  }
  if (failuresMax !== undefined) {
    if (completions !== undefined && failuresMax > completions) {
      validator.invalid('maxFailedIndexes', failuresMax, 'must be less than or equal to completions')
    }
    if (failuresMax > indexedMax)
      validator.invalid('maxFailedIndexes', failuresMax, `must be less than or equal to ${indexedMax}`)
  }
  if ((completions ?? 0) <= indexedMax || spec.backoffLimitPerIndex === undefined) return
  const detail = `must be less than or equal to ${indexedMaxWithRetries} when completions are above ${indexedMax} and used with backoff limit per index`
  if (failuresMax === undefined)
    validator.required('maxFailedIndexes', `must be specified when completions is above ${indexedMax}`)
  if (parallelism > indexedMaxWithRetries) validator.invalid('parallelism', parallelism, detail)
  if ((failuresMax ?? 0) > indexedMaxWithRetries) validator.invalid('maxFailedIndexes', failuresMax, detail)
}

function checkNotIndexed(validator: FieldValidator, spec: JobSpec): void {
  for (const name of ['backoffLimitPerIndex', 'maxFailedIndexes'] as const) {
    if (spec[name] !== undefined) validator.invalid(name, spec[name], 'requires indexed completion mode')
  }
}

function checkRestartPolicy(validator: FieldValidator, { template, podFailurePolicy }: JobSpec): void {
  const name = 'template.spec.restartPolicy'
  const { restartPolicy: policy } = template.spec
  // `Always` is the default for pods, so it is reported as a missing value.
  if (!policy || policy === 'Always') validator.required(name, 'valid values: "OnFailure", "Never"')
  else if (policy !== 'OnFailure' && policy !== 'Never') validator.notSupported(name, policy, ['OnFailure', 'Never'])
  else if (podFailurePolicy !== undefined && policy !== 'Never') {
    validator.invalid(name, policy, 'only "Never" is supported when podFailurePolicy is specified')
  }
}

// Failure policy ----------------------------------------------------------------------------------

const actions = ['Count', 'FailIndex', 'FailJob', 'Ignore']
const operators = ['In', 'NotIn']
const conditionStates = ['False', 'True', 'Unknown']

/** The value is required and must be one of `choices`. The message lists them as Go prints a slice. */
function checkRequiredEnum(
  validator: FieldValidator,
  name: string,
  value: string | undefined,
  choices: readonly string[]
): void {
  if (!value) validator.required(name, `valid values: [${choices.map(choice => JSON.stringify(choice)).join(' ')}]`)
  else if (!choices.includes(value)) validator.notSupported(name, value, choices)
}

function checkFailurePolicy(validator: FieldValidator, spec: JobSpec, rules: readonly PodFailurePolicyRule[]): void {
  const containers = new Set(
    [...spec.template.spec.containers, ...(spec.template.spec.initContainers ?? [])].map(({ name }) => name)
  )
  if (rules.length > policyRulesMax) validator.tooMany('podFailurePolicy.rules', rules.length, policyRulesMax)
  validator.each('podFailurePolicy.rules', rules, (_validator, { action, onExitCodes, onPodConditions = [] }) => {
    checkRequiredEnum(validator, 'action', action, actions)
    if (action === 'FailIndex' && spec.backoffLimitPerIndex === undefined) {
      validator.invalid('action', action, 'requires the backoffLimitPerIndex to be set')
    }
    validator.within('onExitCodes', onExitCodes, checkExitCodes, containers)
    if (onPodConditions.length > conditionsMax)
      validator.tooMany('onPodConditions', onPodConditions.length, conditionsMax)
    validator.each('onPodConditions', onPodConditions, checkCondition)
    if (onExitCodes !== undefined && onPodConditions.length > 0) {
      validator.invalidWithoutValue('', 'specifying both OnExitCodes and OnPodConditions is not supported')
    }
    if (onExitCodes === undefined && onPodConditions.length === 0) {
      validator.invalidWithoutValue('', 'specifying one of OnExitCodes and OnPodConditions is required')
    }
  })
}

function checkCondition(validator: FieldValidator, { type = '', status }: PodConditionPattern): void {
  validator.match('type', type, qualifiedNameErrors)
  checkRequiredEnum(validator, 'status', status, conditionStates)
}

type ExitCodes = NonNullable<PodFailurePolicyRule['onExitCodes']>

function checkExitCodes(
  validator: FieldValidator,
  { containerName, operator, values = [] }: ExitCodes,
  containers: ReadonlySet<string>
): void {
  checkRequiredEnum(validator, 'operator', operator, operators)
  if (containerName !== undefined && !containers.has(containerName)) {
    validator.invalid(
      'containerName',
      containerName,
      'must be one of the container or initContainer names in the pod template'
    )
  }
  if (values.length === 0) validator.invalid('values', values, 'at least one value is required')
  else if (values.length > exitCodesMax) validator.tooMany('values', values.length, exitCodesMax)
  const seen = new Set<number>()
  for (const [index, value] of values.entries()) {
    if (operator === 'In' && value === 0)
      validator.invalid(`values[${index}]`, value, 'must not be 0 for the In operator')
    if (seen.has(value)) validator.duplicate(`values[${index}]`, value)
    seen.add(value)
  }
  if (values.some((value, index) => index > 0 && (values[index - 1] as number) > value))
    validator.invalid('values', values, 'must be ordered')
}

// Success policy ----------------------------------------------------------------------------------

function checkSuccessPolicy(validator: FieldValidator, spec: JobSpec, rules: readonly SuccessPolicyRule[]): void {
  if (spec.completionMode !== indexedMode) {
    // Upstream's error message prints its internal type, with Go field names.
    const displayed = rules.map(rule => ({
      SucceededIndexes: rule.succeededIndexes ?? null,
      SucceededCount: rule.succeededCount ?? null
    }))
    return validator.invalid('successPolicy', { Rules: displayed }, 'requires indexed completion mode')
  }
  validator.enter('successPolicy')
  if (rules.length === 0)
    validator.required('rules', 'at least one rules must be specified when the successPolicy is specified')
  if (rules.length > policyRulesMax) validator.tooMany('rules', rules.length, policyRulesMax)
  validator.each('rules', rules, checkSuccessRule, spec.completions ?? 0)
  validator.leave()
}

function checkSuccessRule(
  validator: FieldValidator,
  { succeededCount: count, succeededIndexes: text }: SuccessPolicyRule,
  completions: number
): void {
  if (count === undefined && text === undefined) {
    validator.required('', 'at least one of succeededCount or succeededIndexes must be specified')
  }
  let indexes = 0
  if (text !== undefined) {
    if (byteLength(text) > succeededIndexesBytesMax) validator.tooLong('succeededIndexes', succeededIndexesBytesMax)
    const parsed = parseIndexes(text, completions)
    if (parsed.ok) indexes = parsed.count
    else validator.invalid('succeededIndexes', text, `error parsing succeededIndexes: ${parsed.error}`)
  }
  if (count === undefined) return
  validator.nonNegative('succeededCount', count)
  const atMost = 'must be less than or equal to'
  if (count > completions)
    validator.invalid('succeededCount', count, `${atMost} ${completions} (the number of specified completions)`)
  if (text !== undefined && count > indexes) {
    validator.invalid(
      'succeededCount',
      count,
      `${atMost} ${indexes} (the number of indexes in the specified succeededIndexes field)`
    )
  }
}
