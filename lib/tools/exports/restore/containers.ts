// Gives each machine the containers that its exported pods had, so that its kubelet adopts them as after a restart.

import type { ExistingContainer } from '../../../containers/simulated/index.js'
import { cpuSettingsOf } from '../../../kubernetes/container-environment/index.js'
import type { Container, ContainerStatus, Pod } from '../../../kubernetes/kinds/index.js'
import { parseTime } from '../../../kubernetes/object/index.js'
import type { ChildSpec, MachineSpec } from '../../../kubernetes/topology/index.js'
import { hexHash } from '../../../kubernetes/volumes/index.js'
import { containersIn } from '../pod-specs.js'

/** Returns the pod's running containers, and the last run of each that waits to restart. */
export function containerReportsOf(pod: Pod, nowMs: number): ExistingContainer[] {
  const { podIP: ip, initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {}
  if (ip === undefined) return []
  const { namespace = '', name = '', uid = '' } = pod.metadata
  const identity = { namespace, name, uid, node: pod.spec.nodeName ?? '', ip, hostname: pod.spec.hostname ?? name }
  const timeMs = (time = ''): number => parseTime(time) ?? nowMs
  const reportOf = (status: ContainerStatus): ExistingContainer | [] => {
    const { running, terminated = status.lastState?.terminated } = status.state ?? {}
    const container = containersIn(pod.spec).find(each => each.name === status.name) as Container | undefined
    const config = {
      id: status.containerID ?? `kabuki://${hexHash(uid, status.name)}`,
      pod: identity,
      name: status.name,
      attempt: status.restartCount,
      init: initContainerStatuses.includes(status),
      image: status.image,
      imageId: status.imageID,
      imageAsked: container?.image ?? ''
    }
    const startedAtMs = timeMs((running ?? terminated)?.startedAt)
    const cpu = container && cpuSettingsOf(pod, container)
    if (running !== undefined) return { config, cpu, phase: 'running', startedAtMs, listensAtMs: 0, notes: [] }
    if (terminated === undefined) return []
    const { exitCode, reason, finishedAt } = terminated
    const exit = { atMs: timeMs(finishedAt), exitCode, ...(reason !== undefined && { reason }) }
    return { config, phase: 'exited', startedAtMs, exit, notes: [] }
  }
  return [...initContainerStatuses, ...containerStatuses].flatMap(reportOf)
}

export function withContainers(machine: MachineSpec, containers: readonly ExistingContainer[]): MachineSpec {
  const change = (child: ChildSpec): ChildSpec => {
    if (child.actor === 'simulated-shim')
      return { ...child, args: { ...(child.args as object), containers }, countsRestarts: true }
    if (child.actor !== 'kubelet') return child
    return { ...child, args: { ...(child.args as object), inheritsPods: true } }
  }
  return containers.length === 0 ? machine : { ...machine, children: machine.children.map(change) }
}
