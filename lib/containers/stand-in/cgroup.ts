// Builds the cgroup v2 files in /sys/fs/cgroup from which a stand-in container can read its limits. They are updated
// after an in-place resize.

import type { ContainerConfig, ContainerResources, VolumeFiles } from '../../kubernetes/kubelet/index.js'

const sharesMin = 2
const sharesMax = 262_144

export function withCgroup(config: ContainerConfig): ContainerConfig {
  if (config.resources === undefined) return config
  const volume = cgroupVolume(config.pod.uid, config.name, config.resources)
  const mount = { path: '/sys/fs/cgroup', volume: volume.name, readOnly: true }
  return { ...config, mounts: [mount, ...config.mounts], volumes: [volume, ...config.volumes] }
}

/** Each container has its own cgroup volume, which is recreated for every run. */
export const cgroupVolume = (uid: string, container: string, resources: ContainerResources): VolumeFiles => ({
  name: `${uid}/cgroup/${container}`,
  files: cgroupFiles(resources),
  rootMode: 0o555,
  kept: false,
  filesystem: 'cgroup2',
  isFrozen: true
})

/** Returns the cgroup files with the values that runc would write. */
export const cgroupFiles = ({ cpuShares, cpuPeriodMicros, cpuQuotaMicros, memoryLimitBytes }: ContainerResources) => ({
  'cgroup.controllers': 'cpu memory\n',
  'cpu.max': `${cpuQuotaMicros ?? 'max'} ${cpuPeriodMicros}\n`,
  'cpu.weight': `${1 + Math.floor(((cpuShares - sharesMin) * 9_999) / (sharesMax - sharesMin))}\n`,
  'memory.max': `${memoryLimitBytes ?? 'max'}\n`
})
