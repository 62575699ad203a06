// `release` lets requests and watches that are held by API rules continue. The rules stay active. It is implemented in
// `healing.ts`.

import type { FaultKind } from '../fault-kind-definition.js'

export const release: FaultKind<'release'> = {
  name: 'release',
  summary: 'release the requests and watches that API rules are holding',
  targetType: 'rule',
  endsFaults: true,
  options: {},
  sentence: ({ targets: [rule = 'the API'] }) => `You release what ${rule} holds`
}
