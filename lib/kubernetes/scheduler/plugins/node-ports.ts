// The NodePorts plugin prevents two pods on the same node from using the same host port.

import { portsConflict } from '../framework/node-info.js'
import { type Plugin, rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'

const portsInUse = rejection("node(s) didn't have free ports for the requested pod ports", true)

const conflicts = (a: Pick<PodInfo, 'ports'>, b: Pick<PodInfo, 'ports'>): boolean =>
  a.ports.some(port => b.ports.some(other => portsConflict(port, other)))

export const nodePorts: Plugin = {
  name: 'NodePorts',
  isLocal: true,
  filter: pod =>
    pod.ports.length === 0 ? undefined : { filter: node => (conflicts(pod, node) ? portsInUse : undefined) },
  helpedBy: (event, pod) => event.type === 'nodeAdded' || (event.type === 'podGone' && conflicts(pod, event.pod))
}
