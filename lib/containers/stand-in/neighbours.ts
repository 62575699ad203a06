// Computes which processes of other containers a container can see. These are the processes of its pod with
// `shareProcessNamespace`, of its node with `hostPID`, or of the target of an ephemeral container
// (`kubectl debug --target`).

import type { ContainerReport, Sight } from '../../kubernetes/kubelet/index.js'
import type { ContainerNeighbour } from '../shell/index.js'

const pidsMax = 4_000
const pidFirst = 10
/**
 * Derives a PID from the container ID, so that all viewers see the same number. Only an ephemeral container sees its
 * target as PID 1.
 */
const pidOf = (id: string): number => pidFirst + (Number.parseInt(id.replace(/^.*\/\//, '').slice(0, 6), 16) % pidsMax)

export interface Neighbour extends ContainerNeighbour {
  readonly id: string // The container ID, or '' if the process is not a container.
}

export function neighboursOf(reports: readonly ContainerReport[], own: ContainerReport['config'], sight: Sight): readonly Neighbour[] {
  const seen = reports.filter(({ phase, config }) => {
    if (phase !== 'running' || config.id === own.id) return false
    return sight.isNode === true || (config.pod.uid === own.pod.uid && (sight.container ?? config.name) === config.name)
  })
  const others = seen.map(({ config, process }) => {
    const pid = sight.container === undefined ? pidOf(config.id) : 1
    return { id: config.id, pid, uid: process?.uid ?? 0, command: process?.command ?? config.name }
  })
  const none = (pid: number, command: string): Neighbour => ({ id: '', pid, uid: 0, command })
  const first = sight.isNode ? [none(1, 'kubelet'), none(2, 'kube-proxy')] : sight.container === undefined ? [none(1, '/pause')] : []
  return [...first, ...others.sort((a, b) => a.pid - b.pid)]
}
