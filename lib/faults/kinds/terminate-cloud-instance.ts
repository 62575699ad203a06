// The `terminate` fault deletes a node's cloud instance and its disk.

import { addEffect } from '../down-and-paused-actors.js'
import type { FaultKind } from '../fault-kind-definition.js'

export const terminate: FaultKind<'terminate'> = {
  name: 'terminate',
  summary: 'terminate the cloud instance of a node (needs --zones); the node is deleted',
  targetType: 'node',
  traits: ['outage', 'diagnosed', 'permanent'],
  options: {},
  random: { isOptIn: true },
  heldComponents: ({ hit }) => hit.machines,
  addConditions({ parts, gone }, { hit }) {
    addEffect(parts, hit.held, 'isDown')
    gone.push(...hit.machines.filter(machine => !gone.includes(machine)))
  },
  actions: ({ fault: { forMs }, hit }) => hit.machines.map(machine => ({ act: 'terminate', machine, forMs })),
  sentence: ({ targets: [machine] }) => `You terminate ${machine}`
}
