// Computes which processes of other containers a container can see. These are the processes of its pod with
// `shareProcessNamespace`, of its node with `hostPID`, or of the target of an ephemeral container
// (`kubectl debug --target`).

import type { ContainerReport, ProcessVisibility } from '../../kubernetes/kubelet/index.js'
import type { ContainerNeighbour } from '../shell/index.js'

const pidsMax = 4_000
const pidMin = 10
/**
 * Derives a PID from the container ID, so that all viewers see the same number. Only an ephemeral container sees its
 * target as PID 1.
 */
const pidOf = (id: string): number => pidMin + (Number.parseInt(id.replace(/^.*\/\//, '').slice(0, 6), 16) % pidsMax)

export interface VisibleProcess extends ContainerNeighbour {
  readonly id: string // The container ID, or '' if the process is not a container.
}

export function visibleProcessesOf(
  reports: readonly ContainerReport[],
  viewer: ContainerReport['config'],
  visibility: ProcessVisibility
): readonly VisibleProcess[] {
  const visible = reports.filter(({ phase, config }) => {
    if (phase !== 'running' || config.id === viewer.id) return false
    return (
      visibility.isNode === true ||
      (config.pod.uid === viewer.pod.uid && (visibility.container ?? config.name) === config.name)
    )
  })
  const others = visible.map(({ config, process }) => {
    const pid = visibility.container === undefined ? pidOf(config.id) : 1
    return { id: config.id, pid, uid: process?.uid ?? 0, command: process?.command ?? config.name }
  })
  const systemProcess = (pid: number, command: string): VisibleProcess => ({ id: '', pid, uid: 0, command })
  const systemProcesses = visibility.isNode
    ? [systemProcess(1, 'kubelet'), systemProcess(2, 'kube-proxy')]
    : visibility.container === undefined
      ? [systemProcess(1, '/pause')]
      : []
  return [...systemProcesses, ...others.sort((a, b) => a.pid - b.pid)]
}
