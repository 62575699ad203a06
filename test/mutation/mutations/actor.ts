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
  },
  {
    name: 'after a link has healed, new messages overtake those that wait for their retransmission',
    modelledOn:
      '[RFC 9293](https://www.rfc-editor.org/rfc/rfc9293#section-2.2) §2.2: TCP provides a reliable, in-order byte stream',
    file: 'lib/runtime/actor/faulty-links.ts',
    replace: [
      [
        'return this.#links.has(linkKeyOf(from, to)) || this.isBlocked(from, to) ||',
        'return this.#links.has(linkKeyOf(from, to)) || this.isBlocked(from, to) &&'
      ]
    ],
    workload: 'connections',
    caught: { seeds: 19, of: 20 },
    seedsMax: 10,
    caughtBy: ['over a connection, messages arrive once and in order']
  }
]
