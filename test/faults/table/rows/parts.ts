// Table rows for the faults that stop a machine, a thread or an actor.

import { components, dns, named, neededMembers, nodes, unstarted } from '../aims.js'
import type { Row } from '../row.js'
import type { Subject } from '../subject.js'
import { works } from '../works.js'

const addressOf = (victim: string): string =>
  victim.startsWith('worker-') ? `${victim}/kubelet` : victim.startsWith('control-') ? `${victim}/store` : `control-0/${victim}`

/** The first incarnation seen of each actor since the last kill. */
const lives = new Map<string, number>()

/** A supervisor restarts an actor too quickly to observe it down, so a kill is detected by the new incarnation number. */
async function worksInSameLife(cluster: Subject, victim: string): Promise<boolean | undefined> {
  const doesWork = await works(cluster, victim)
  const now = await cluster.lives()
  for (const [address, life] of now) if (!lives.has(address)) lives.set(address, life)
  const address = victim === 'dns' ? 'root/dns' : addressOf(victim)
  return doesWork && now.has(address) ? now.get(address) === lives.get(address) : undefined
}

export const partRows: readonly Row[] = [
  {
    fault: { action: 'kill' },
    isOnce: true,
    aims: [nodes, components, neededMembers, dns],
    isWell: worksInSameLife,
    afterwards: async () => lives.clear()
  },
  {
    fault: { action: 'kill' },
    untimed: { stayDown: true },
    aims: [nodes, components, unstarted('statefulset-controller'), neededMembers, dns],
    isWell: works
  },
  { fault: { action: 'kill', stayDown: true, power: true }, aims: [named, dns], isWell: works, mend: 'resume' },
  { fault: { action: 'pause' }, aims: [nodes, components, unstarted('replication-controller'), neededMembers, dns], isWell: works }
]
