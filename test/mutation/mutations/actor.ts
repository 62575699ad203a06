// Planted bugs in the actor runtime.

import type { Mutation } from '../mutation.js'

export const actorMutations: readonly Mutation[] = [
  {
    name: 'an actor accepts a reply addressed to an earlier incarnation',
    modelledOn:
      '[RFC 9293](https://www.rfc-editor.org/rfc/rfc9293#section-3.4.1) §3.4.1: segments of an earlier incarnation of a connection',
    file: 'lib/runtime/actor/actor-cell.ts',
    replace: [
      [
        'if (envelope.incarnation === this.incarnation) this.#outgoingRequests.resume(',
        'if (envelope.incarnation > 0) this.#outgoingRequests.resume('
      ]
    ],
    workload: 'requestReply',
    caught: { seeds: 10, of: 30 },
    seedsMax: 30,
    caughtBy: ['an answer is to the question that this life asked']
  }
]
