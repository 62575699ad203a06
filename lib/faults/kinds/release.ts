// `release` lets the requests and watches that API rules hold continue. The rules stay active (mending.ts).

import type { FaultKind } from '../kind.js'

export const release: FaultKind<'release'> = {
  name: 'release',
  summary: 'release the requests and watches that API rules are holding',
  takes: 'rule',
  mends: true,
  options: {},
  sentence: ({ targets: [rule = 'the API'] }) => `You release what ${rule} holds`
}
