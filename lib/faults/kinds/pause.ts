// pause: a part stands still, as a process that hangs, and later goes on where it was.

import type { FaultKind } from '../kind.js'
import { addEffect } from '../part-conditions.js'

export const pause: FaultKind<'pause'> = {
  name: 'pause',
  summary: 'hold it still',
  takes: 'part',
  options: {},
  holds: ({ hit }) => hit.parts.map(({ name }) => name),
  impose: ({ parts }, { hit }) => addEffect(parts, hit.held, 'isPaused'),
  acts: ({ hit }) => hit.parts.map(({ name }) => ({ act: 'pause', target: name })),
  sentence: ({ targets: [target] }) => `You pause ${target}`
}
