// Maps a container's resources to cgroup files, for both cgroup v1 and v2.
//
// The sources are the kernel's Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst, and upstream's
// kuberuntime_container_linux.go.

import type { ContainerResources } from '../../../kubernetes/kubelet/index.js'

export type CgroupVersion = 1 | 2

export interface CgroupSetting {
  readonly controller: 'cpu' | 'memory'
  readonly file: string
  readonly value: string
  /** Set if some kernels do not have this file. */
  readonly isOptional?: true
}

const shares = { min: 2, max: 262_144 }
const weightMax = 10_000

/**
 * Returns the settings in the order in which they must be written. Containers get no swap, which is upstream's default.
 */
export function cgroupSettings(version: CgroupVersion, resources: ContainerResources): readonly CgroupSetting[] {
  const { cpuShares, cpuPeriodMicros, cpuQuotaMicros, memoryLimitBytes } = resources
  const cpu = (file: string, value: string | number): CgroupSetting => ({
    controller: 'cpu',
    file,
    value: String(value)
  })
  const memory = (file: string, value: string | number): CgroupSetting => ({
    controller: 'memory',
    file,
    value: String(value)
  })
  const optional = (setting: CgroupSetting): CgroupSetting => ({ ...setting, isOptional: true })
  const bandwidth = cpuQuotaMicros === undefined ? optional : (setting: CgroupSetting) => setting
  if (version === 2)
    return [
      cpu('cpu.weight', 1 + Math.floor(((cpuShares - shares.min) * (weightMax - 1)) / (shares.max - shares.min))),
      bandwidth(cpu('cpu.max', `${cpuQuotaMicros ?? 'max'} ${cpuPeriodMicros}`)),
      memory('memory.max', memoryLimitBytes ?? 'max'),
      optional(memory('memory.swap.max', 0)),
      optional(memory('memory.oom.group', 1)) // If one process is OOM-killed, all processes in the container are.
    ]
  return [
    cpu('cpu.shares', cpuShares),
    bandwidth(cpu('cpu.cfs_period_us', cpuPeriodMicros)),
    bandwidth(cpu('cpu.cfs_quota_us', cpuQuotaMicros ?? -1)),
    // Lift the memory-plus-swap limit first, because it may never be below the memory limit.
    optional(memory('memory.memsw.limit_in_bytes', -1)),
    memory('memory.limit_in_bytes', memoryLimitBytes ?? -1),
    optional(memory('memory.memsw.limit_in_bytes', memoryLimitBytes ?? -1))
  ]
}

/** Returns a warning about limits whose controller is missing, or undefined if all are enforced. */
export function unenforcedLimitsMessage(
  { cpuQuotaMicros, memoryLimitBytes }: ContainerResources,
  hasController: (controller: string) => boolean
): string | undefined {
  const requested = { cpu: cpuQuotaMicros, memory: memoryLimitBytes }
  const names = (['cpu', 'memory'] as const).filter(name => requested[name] !== undefined && !hasController(name))
  if (names.length === 0) return undefined
  return names.length === 1 ? `The ${names[0]} limit is not enforced` : 'The cpu and memory limits are not enforced'
}

/** The number after `key` in a file of lines such as `oom_kill 1`; 0 if there is none. */
export const parseCounter = (text: string, key: string): number =>
  Number(new RegExp(`^${key}\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0)
