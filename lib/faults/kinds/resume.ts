// resume: what is paused goes on, and what was to stay down starts again (mending.ts).

import type { FaultKind } from '../kind.js'

export const resume: FaultKind<'resume'> = {
  name: 'resume',
  summary: 'let it go on, or start it again if it was to stay down',
  takes: 'part',
  mends: true,
  options: {},
  sentence: ({ targets: [target = 'everything'] }) => `You let ${target} go on`
}
