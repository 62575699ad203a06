// Reports the outage of a whole zone or pool as one problem. The nodes of the default pool are reported one by one.

import { defaultPoolName } from '../names/index.js'
import type { Problem } from './cluster-status.js'

interface Machine {
  readonly name: string
  readonly state: string
  readonly pool?: string | undefined
  readonly zone?: string | undefined
}

/** Replaces the problems of a zone's or pool's nodes by one, if all of them are down or all are paused. */
export function foldNodeProblems(problems: readonly Problem[], machines: readonly Machine[]): readonly Problem[] {
  const resumable = new Set(problems.map(({ resume }) => resume))
  const outages = new Map<string, Problem>()
  for (const kind of ['zone', 'pool'] as const)
    for (const [group, nodes] of Map.groupBy(machines, machine => machine[kind])) {
      const { state } = nodes[0] as Machine
      const isOut = (state === 'down' || state === 'paused') && nodes.every(node => node.state === state)
      const isNamed = group !== undefined && !(kind === 'pool' && group === defaultPoolName)
      if (!isNamed || nodes.length < 2 || !isOut || nodes.every(({ name }) => outages.has(name))) continue
      const subject = `${kind}/${group}`
      const text = `all ${nodes.length} nodes of ${subject} are ${state}`
      const canResume = nodes.every(({ name }) => resumable.has(name))
      const outage: Problem = { kind: 'component', subject, level: 'bad', text, ...(canResume && { resume: subject }) }
      for (const { name } of nodes) outages.getOrInsert(name, outage)
    }
  const outageOf = ({ subject }: Problem): Problem | undefined => outages.get(subject.replace(/^minions\//, ''))
  return [...new Set(problems.map(problem => outageOf(problem) ?? problem))]
}
