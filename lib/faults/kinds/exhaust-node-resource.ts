// The `exhaust` fault simulates another process using up a resource on a node, so that the kubelet has to react.

import type { StarvedResource } from '../../kubernetes/kubelet/index.js'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { runtimeMisses } from '../fault-misses.js'
import { formatLines, formatUntil } from '../message-formatting.js'

export const exhaust: FaultKind<'exhaust'> = {
  name: 'exhaust',
  summary: 'use up a resource of a node, so that its kubelet evicts pods',
  targetType: 'node',
  extraArgument: { name: 'resource', choices: ['memory', 'disk', 'pids'] satisfies StarvedResource[] },
  options: {},
  misses: ({ fault, hit }, topology) =>
    runtimeMisses(
      hit,
      topology,
      'programs',
      ['runc', 'program', 'module', 'stand-in'],
      containers => `only the kubelet sees the shortage: ${containers} do not run out of ${fault.targets[1]}`
    ),
  addConditions({ exhausted }, { fault, hit }) {
    for (const machine of hit.machines)
      setOwn(exhausted, machine, [
        ...new Set([...(getOwn(exhausted, machine) ?? []), fault.targets[1] as StarvedResource])
      ])
  },
  resultMessage(resolved) {
    const lines = resolved.hit.machines.map(machine => {
      const until = formatUntil({ ...resolved, id: machine })
      return `${machine} is short of ${resolved.fault.targets[1]} ${until}; \`kubectl describe node ${machine}\` shows what its kubelet does`
    })
    return formatLines(lines)
  },
  sentence: ({ targets: [machine, resource] }) => `You use up the ${resource} of ${machine}`
}
