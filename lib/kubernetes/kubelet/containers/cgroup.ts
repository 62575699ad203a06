// Cgroup: what a container reads of its own limits in /sys/fs/cgroup, as cgroup v2 has it. It follows a resize in place. Pure.

import type { Container, Pod } from '../../kinds/index.js'
import { milliValue, quantity, unitValue } from '../../object/index.js'
import type { VolumeFiles } from '../runtime.js'

export const cgroupPath = '/sys/fs/cgroup'

const periodMicros = 100_000 // Of which a container gets its share of a processor.
const quotaMicrosMin = 1_000
const sharesMin = 2
const sharesMax = 262_144

/** Of this container alone, and made anew for each of its runs. */
export const cgroupVolume = (pod: Pod, container: Container): VolumeFiles => ({
  name: `${pod.metadata.uid ?? ''}/cgroup/${container.name}`,
  files: cgroupFiles(pod, container),
  rootMode: 0o555,
  kept: false,
  filesystem: 'cgroup2',
  isFrozen: true
})

/** As upstream's kubelet asks for it (kuberuntime_container_linux.go) and runc writes it: a limit of the whole pod counts for who has none. */
export function cgroupFiles({ spec }: Pick<Pod, 'spec'>, { resources }: Pick<Container, 'resources'>): Record<string, string> {
  const limits = { ...spec.resources?.limits, ...resources?.limits }
  const milliOf = (text: string | undefined): number => (text === undefined ? 0 : milliValue(quantity(text)))
  const [milliCpu, memoryBytes] = [milliOf(limits.cpu), limits.memory === undefined ? 0 : unitValue(quantity(limits.memory))]
  const quota = milliCpu === 0 ? 'max' : Math.max(Math.floor((milliCpu * periodMicros) / 1000), quotaMicrosMin)
  const asked = Math.floor((milliOf(resources?.requests?.cpu ?? limits.cpu) * 1024) / 1000)
  const shares = Math.min(Math.max(asked, sharesMin), sharesMax)
  return {
    'cgroup.controllers': 'cpu memory\n',
    'cpu.max': `${quota} ${periodMicros}\n`,
    'cpu.weight': `${1 + Math.floor(((shares - sharesMin) * 9_999) / (sharesMax - sharesMin))}\n`,
    'memory.max': `${memoryBytes || 'max'}\n`
  }
}
