// Matches device taints against tolerations. A taint is either published by a driver or added by a DeviceTaintRule.

import type { DeviceTaint, DeviceTaintRule, DeviceToleration } from '../kinds/index.js'
import { parseTime } from '../object/index.js'

export function ruleSelects(
  { spec: { deviceSelector: selector } }: DeviceTaintRule,
  driver?: string,
  pool?: string,
  device?: string
): boolean {
  return (
    selector !== undefined &&
    (selector.driver ?? driver) === driver &&
    (selector.pool ?? pool) === pool &&
    (selector.device ?? device) === device
  )
}

const tolerates = ({ effect, key, operator, value = '' }: DeviceToleration, taint: DeviceTaint): boolean =>
  (!effect || effect === taint.effect) &&
  (!key || key === taint.key) &&
  (operator === 'Exists' || value === (taint.value ?? ''))

export const preventsAllocation = (taint: DeviceTaint, tolerations: readonly DeviceToleration[] = []): boolean =>
  (taint.effect === 'NoSchedule' || taint.effect === 'NoExecute') &&
  !tolerations.some(toleration => tolerates(toleration, taint))

/**
 * Returns when the pods that use the device must be evicted, or Infinity for never. As in upstream, only a toleration
 * that names the effect delays the eviction.
 */
export function evictionTimeMs(taint: DeviceTaint, tolerations: readonly DeviceToleration[] = []): number {
  const seconds = tolerations
    .filter(toleration => toleration.effect === 'NoExecute' && tolerates(toleration, taint))
    .map(toleration => toleration.tolerationSeconds ?? Infinity)
  if (taint.effect !== 'NoExecute' || seconds.includes(Infinity)) return Infinity
  const shortest = seconds.reduce((min, value) => Math.min(min, value), seconds[0] ?? 0)
  return (parseTime(taint.timeAdded ?? '') ?? 0) + Math.max(0, shortest) * 1000
}
