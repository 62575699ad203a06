// Neighbours: processes of other containers that a container sees: of its whole pod (`shareProcessNamespace`), of the node (`hostPID`), or of the one
// that an ephemeral container was started for (`kubectl debug --target`). Pure.

import type { ContainerReport, Sight } from '../../kubernetes/kubelet/index.js'
import type { ContainerNeighbour } from '../shell/index.js'

const pidsMax = 4_000
const pidFirst = 10
/** A container's process has the same number for all who see it, but for whom it was started for. */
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
