// Rows of the faults that stop a machine, a thread or an actor.

import { components, named, neededMembers, nodes, unstarted } from '../aims.js'
import type { Row } from '../row.js'
import { works } from '../works.js'

export const partRows: readonly Row[] = [
  {
    fault: { action: 'kill' },
    untimed: { stayDown: true },
    aims: [nodes, components, unstarted('statefulset-controller'), neededMembers],
    isWell: works
  },
  { fault: { action: 'kill', stayDown: true, power: true }, aims: [named], isWell: works, mend: 'resume' },
  { fault: { action: 'pause' }, aims: [nodes, components, unstarted('replication-controller'), neededMembers], isWell: works }
]
