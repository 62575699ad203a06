// terminate: the instance of a node is gone with its disk, and its cloud does not know it any more.

import type { FaultKind } from '../kind.js'
import { addEffect } from '../part-conditions.js'

export const terminate: FaultKind<'terminate'> = {
  name: 'terminate',
  summary: 'end the instance of a node for good, as a cloud does (--zones); its node is deleted',
  takes: 'node',
  options: {},
  draws: { destroys: true },
  holds: ({ hit }) => hit.machines,
  impose({ parts, gone }, { hit }) {
    addEffect(parts, hit.held, 'isDown')
    gone.push(...hit.machines.filter(machine => !gone.includes(machine)))
  },
  acts: ({ fault: { forMs }, hit }) => hit.machines.map(machine => ({ act: 'terminate', machine, forMs })),
  sentence: ({ targets: [machine] }) => `You terminate ${machine}`
}
