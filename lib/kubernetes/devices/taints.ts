// Matches device taints against tolerations. A taint is either published by a driver or added by a DeviceTaintRule.

import type { DeviceTaint, DeviceTaintRule, DeviceToleration } from '../kinds/index.js'
import { parseTime } from '../object/index.js'

export function ruleSelects({ spec: { deviceSelector: by } }: DeviceTaintRule, driver?: string, pool?: string, device?: string): boolean {
  return by !== undefined && (by.driver ?? driver) === driver && (by.pool ?? pool) === pool && (by.device ?? device) === device
}

const tolerates = ({ effect, key, operator, value = '' }: DeviceToleration, taint: DeviceTaint): boolean =>
  (!effect || effect === taint.effect) && (!key || key === taint.key) && (operator === 'Exists' || value === (taint.value ?? ''))

export const preventsAllocation = (taint: DeviceTaint, tolerations: readonly DeviceToleration[] = []): boolean =>
  (taint.effect === 'NoSchedule' || taint.effect === 'NoExecute') && !tolerations.some(one => tolerates(one, taint))

/**
 * Returns when the pods that use the device must be evicted, or Infinity for never. As in upstream, only a toleration
 * that names the effect delays the eviction.
 */
export function evictionMs(taint: DeviceTaint, tolerations: readonly DeviceToleration[] = []): number {
  const seconds = tolerations
    .filter(one => one.effect === 'NoExecute' && tolerates(one, taint))
    .map(one => one.tolerationSeconds ?? Infinity)
  if (taint.effect !== 'NoExecute' || seconds.includes(Infinity)) return Infinity
  const shortest = seconds.reduce((min, one) => Math.min(min, one), seconds[0] ?? 0)
  return (parseTime(taint.timeAdded ?? '') ?? 0) + Math.max(0, shortest) * 1000
}
