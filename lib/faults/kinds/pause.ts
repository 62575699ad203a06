// pause: a part stands still, as a process that hangs, and later goes on where it was.

import type { FaultKind } from '../kind.js'

export const pause: FaultKind<'pause'> = {
  name: 'pause',
  summary: 'hold it still',
  takes: 'part',
  options: {},
  acts: ({ hit }) => hit.parts.map(({ name }) => ({ act: 'pause', target: name })),
  sentence: ({ targets: [target] }) => `You pause ${target}`
}
