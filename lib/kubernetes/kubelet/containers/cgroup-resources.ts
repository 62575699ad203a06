// A pure conversion of a container's requests and limits to cgroup settings (upstream's
// kuberuntime_container_linux.go).

import type { Container, Pod } from '../../kinds/index.js'
import { milliValue, quantity, unitValue } from '../../object/index.js'
import type { ContainerResources } from '../container-runtime-interface.js'

const cpuPeriodMicros = 100_000
const quotaMicrosMin = 1_000
const sharesMin = 2
const sharesMax = 262_144

export function resourcesOf(
  { spec }: Pick<Pod, 'spec'>,
  { resources }: Pick<Container, 'resources'>
): ContainerResources {
  const limits = { ...spec.resources?.limits, ...resources?.limits }
  const milliOf = (text: string | undefined): number => (text === undefined ? 0 : milliValue(quantity(text)))
  const [milliCpu, memoryLimitBytes] = [
    milliOf(limits.cpu),
    limits.memory === undefined ? 0 : unitValue(quantity(limits.memory))
  ]
  const shares = Math.floor((milliOf(resources?.requests?.cpu ?? limits.cpu) * 1024) / 1000)
  return {
    cpuShares: Math.min(Math.max(shares, sharesMin), sharesMax),
    cpuPeriodMicros,
    ...(milliCpu > 0 && { cpuQuotaMicros: Math.max(Math.floor((milliCpu * cpuPeriodMicros) / 1000), quotaMicrosMin) }),
    ...(memoryLimitBytes > 0 && { memoryLimitBytes })
  }
}
