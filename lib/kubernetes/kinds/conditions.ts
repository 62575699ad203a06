// Validates standard status conditions, like upstream's `ValidateConditions` (k8s.io/apimachinery, pkg/apis/meta/v1/validation).

import { byteLength, type Condition, conditionReasonFaults, qualifiedNameFaults } from '../object/index.js'
import type { Faults } from './faults.js'

export const conditionStates = ['False', 'True', 'Unknown']
const reasonBytesMax = 1024
const messageBytesMax = 32 * 1024

export function checkConditions(faults: Faults, conditions: readonly Condition[] | undefined): void {
  const requires = faults.gates.has('RequiredConditionFields')
  const seen = new Set<string>()
  faults.each('conditions', conditions, (_faults, condition) => {
    const { type = '', status = '', reason = '', message = '', observedGeneration = 0, lastTransitionTime } = condition
    if (seen.has(type)) faults.duplicate(requires ? '' : 'type', type)
    seen.add(type)
    if (requires && type === '') faults.required('type', 'is required')
    else faults.match('type', type, qualifiedNameFaults)
    if (requires && status === '') faults.required('status')
    else if (!conditionStates.includes(status)) faults.notSupported('status', status, conditionStates)
    if (observedGeneration < 0) faults.invalid('observedGeneration', observedGeneration, 'must be greater than or equal to zero')
    if (lastTransitionTime === undefined) faults.required('lastTransitionTime')
    if (reason === '') faults.required('reason')
    else {
      faults.match('reason', reason, conditionReasonFaults)
      if (byteLength(reason) > reasonBytesMax) faults.tooLong('reason', reasonBytesMax)
    }
    if (byteLength(message) > messageBytesMax) faults.tooLong('message', messageBytesMax)
  })
}
