// release: lets go of the requests and watches that rules of the API hold. The rules stay in force (mending.ts).

import type { FaultKind } from '../kind.js'

export const release: FaultKind<'release'> = {
  name: 'release',
  summary: 'let go of what a rule of the API holds now, or what all do',
  takes: 'rule',
  mends: true,
  options: {},
  sentence: ({ targets: [rule = 'the API'] }) => `You release what ${rule} holds`
}
