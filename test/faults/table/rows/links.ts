// Rows of the faults between machines.

import { named, neededMembers, nodes } from '../aims.js'
import type { Row } from '../row.js'
import { works } from '../works.js'

export const linkRows: readonly Row[] = [
  { fault: { action: 'cut' }, aims: [nodes, neededMembers], isWell: works },
  { fault: { action: 'cut', oneWay: true }, aims: [named], isWell: works, mend: 'heal' },
  { fault: { action: 'slow', delayMs: 3_000 }, aims: [nodes, neededMembers], isWell: works }
]
