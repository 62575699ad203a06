// `resume` unpauses a target, or restarts one that was kept down. It is implemented in `healing.ts`.

import type { FaultKind } from '../fault-kind-definition.js'

export const resume: FaultKind<'resume'> = {
  name: 'resume',
  summary: 'unpause the target, or restart it if it was kept down',
  targetType: 'part',
  endsFaults: true,
  options: {},
  sentence: ({ targets: [target = 'everything'] }) => `You resume ${target}`
}
