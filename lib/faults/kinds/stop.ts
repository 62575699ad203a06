// The `stop` fault shuts a component down gracefully, as SIGTERM or `systemctl stop` does, and keeps it down. The
// component decides what its shutdown involves, and may keep running for a while after the fault has begun.

import { formatDuration } from '../../runtime/std/index.js'
import { addEffect } from '../down-and-paused-actors.js'
import type { ComponentTarget, FaultKind } from '../fault-kind-definition.js'
import { formatLines } from '../message-formatting.js'
import type { FaultTopology } from '../targets/topology.js'

const roles = ['store', 'apiserver', 'controller-manager', 'scheduler', 'kubelet', 'kube-proxy']

export const stop: FaultKind<'stop'> = {
  name: 'stop',
  summary: 'stop a component gracefully, as SIGTERM does, and keep it down',
  targetType: 'component',
  options: {},
  rejection: ({ hit }, topology) =>
    hit.parts.map(target => rejectionOf(target, topology)).find(reason => reason !== undefined),
  heldComponents: ({ hit }) => hit.parts.map(({ name }) => name),
  addConditions({ parts }, { hit }) {
    addEffect(parts, hit.held, 'isDown')
    addEffect(parts, hit.held, 'exitsByItself')
  },
  actions: ({ hit }) => hit.parts.map(({ name }) => ({ act: 'stop', target: name })),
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

function rejectionOf({ kind, name }: ComponentTarget, { machines, parts }: FaultTopology): string | undefined {
  if (kind === 'machine') {
    const isNode = machines.some(machine => machine.name === name && machine.isNode)
    const [component, action] = isNode ? ['kubelet', 'shutdown'] : ['apiserver', 'kill']
    return `${name} is a machine, and stop takes a component, such as ${name}/${component}: for the machine, use \`kabuki chaos ${action} ${name}\``
  }
  // A thread that is named after a component stands for that component. A shared thread stands for all of its actors.
  const named = parts.filter(({ address }) => address === name)
  const components = named.length > 0 ? named : parts.filter(({ thread }) => thread === name)
  const unsupported = components.find(({ role }) => !roles.includes(role))
  if (unsupported !== undefined)
    return `${unsupported.address} has no graceful stop: name one of ${roles.join(', ')}, or use \`kabuki chaos kill ${name} --stay-down\``
  const paused = components.find(({ state }) => state === 'paused')
  return paused && `${paused.address} is paused, so it cannot shut down: resume it first, or use \`kabuki chaos kill\``
}
