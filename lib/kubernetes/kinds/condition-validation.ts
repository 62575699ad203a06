// Validates standard status conditions, like upstream's `ValidateConditions` (k8s.io/apimachinery,
// pkg/apis/meta/v1/validation).

import { byteLength, type Condition, conditionReasonErrors, qualifiedNameErrors } from '../object/index.js'
import type { FieldValidator } from './field-validator.js'

export const conditionStates = ['False', 'True', 'Unknown']
const reasonBytesMax = 1024
const messageBytesMax = 32 * 1024

export function checkConditions(validator: FieldValidator, conditions: readonly Condition[] | undefined): void {
  const requiresFields = validator.gates.has('RequiredConditionFields')
  const seen = new Set<string>()
  validator.each('conditions', conditions, (_validator, condition) => {
    const { type = '', status = '', reason = '', message = '', observedGeneration = 0, lastTransitionTime } = condition
    if (seen.has(type)) validator.duplicate(requiresFields ? '' : 'type', type)
    seen.add(type)
    if (requiresFields && type === '') validator.required('type', 'is required')
    else validator.match('type', type, qualifiedNameErrors)
    if (requiresFields && status === '') validator.required('status')
    else if (!conditionStates.includes(status)) validator.notSupported('status', status, conditionStates)
    if (observedGeneration < 0)
      validator.invalid('observedGeneration', observedGeneration, 'must be greater than or equal to zero')
    if (lastTransitionTime === undefined) validator.required('lastTransitionTime')
    if (reason === '') validator.required('reason')
    else {
      validator.match('reason', reason, conditionReasonErrors)
      if (byteLength(reason) > reasonBytesMax) validator.tooLong('reason', reasonBytesMax)
    }
    if (byteLength(message) > messageBytesMax) validator.tooLong('message', messageBytesMax)
  })
}
