// The `stop` fault shuts a component down gracefully, as SIGTERM or `systemctl stop` does, and keeps it down. The
// component decides what its shutdown involves, and may keep running for a while after the fault has begun. On a
// control plane machine, it stops all such components at once.

import { formatDuration } from '../../runtime/std/index.js'
import { controlPlaneOn, controlPlaneRoles } from '../control-plane-machines.js'
import { addEffect } from '../down-and-paused-actors.js'
import type { ComponentTarget, FaultKind } from '../fault-kind-definition.js'
import { formatLines } from '../message-formatting.js'
import type { FaultTopology } from '../targets/topology.js'

const roles = [...controlPlaneRoles, 'kubelet', 'kube-proxy']

export const stop: FaultKind<'stop'> = {
  name: 'stop',
  summary: 'stop a component or a control plane machine gracefully, as SIGTERM does, and keep it down',
  targetType: 'component',
  traits: ['silencing'],
  options: {},
  rejection: ({ hit }, topology) =>
    hit.parts
      .map(({ kind, name }) => (kind === 'machine' ? machineRejectionOf : componentRejectionOf)(name, topology))
      .find(reason => reason !== undefined),
  heldComponents: ({ hit }, topology) => componentsOf(hit.parts, topology),
  addConditions({ parts }, { hit }) {
    addEffect(parts, hit.held, 'isDown')
    addEffect(parts, hit.held, 'exitsByItself')
  },
  actions: ({ hit }, topology) => componentsOf(hit.parts, topology).map(target => ({ act: 'stop', target })),
  resultMessage({ fault: { forMs }, hit }) {
    const downtimeOf = (name: string): string =>
      forMs === undefined
        ? `it stays down until \`kabuki chaos resume ${name}\``
        : `it restarts in ${formatDuration(forMs)}`
    return formatLines(hit.parts.map(({ name }) => `stopping ${name}; ${downtimeOf(name)}`))
  },
  sentence: ({ targets: [target] }) => `You stop ${target}`,
  random: { roles }
}

const componentsOf = (targets: readonly ComponentTarget[], topology: FaultTopology): string[] =>
  targets.flatMap(({ kind, name }) => (kind === 'machine' ? controlPlaneOn(name, topology) : [name]))

function machineRejectionOf(name: string, topology: FaultTopology): string | undefined {
  if (topology.machines.some(machine => machine.name === name && machine.isNode))
    return `${name} is a machine, and stop takes a component, such as ${name}/kubelet: for the machine, use \`kabuki chaos shutdown ${name}\``
  const addresses = controlPlaneOn(name, topology)
  if (addresses.length === 0)
    return `${name} has no graceful stop, because it runs no control plane component: use \`kabuki chaos kill ${name} --stay-down\``
  return addresses.map(address => componentRejectionOf(address, topology)).find(reason => reason !== undefined)
}

function componentRejectionOf(name: string, { parts }: FaultTopology): string | undefined {
  // A thread that is named after a component stands for that component. A shared thread stands for all of its actors.
  const named = parts.filter(({ address }) => address === name)
  const components = named.length > 0 ? named : parts.filter(({ thread }) => thread === name)
  const unsupported = components.find(({ role }) => !roles.includes(role))
  if (unsupported !== undefined)
    return `${unsupported.address} has no graceful stop: name one of ${roles.join(', ')}, or use \`kabuki chaos kill ${name} --stay-down\``
  const paused = components.find(({ state }) => state === 'paused')
  return paused && `${paused.address} is paused, so it cannot shut down: resume it first, or use \`kabuki chaos kill\``
}
