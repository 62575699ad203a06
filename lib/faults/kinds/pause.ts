// The `pause` fault freezes a machine, thread or actor like a hung process. It later continues where it stopped.

import type { FaultKind } from '../kind.js'
import { addEffect } from '../part-conditions.js'

export const pause: FaultKind<'pause'> = {
  name: 'pause',
  summary: 'freeze the target, like a hung process',
  takes: 'part',
  options: {},
  holds: ({ hit }) => hit.parts.map(({ name }) => name),
  impose: ({ parts }, { hit }) => addEffect(parts, hit.held, 'isPaused'),
  acts: ({ hit }) => hit.parts.map(({ name }) => ({ act: 'pause', target: name })),
  sentence: ({ targets: [target] }) => `You pause ${target}`
}
