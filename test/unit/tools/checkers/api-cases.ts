// Small API histories for testing the checker. Each is either valid or violates one guarantee.

import {
  type ApiEvent,
  type ApiGuarantee,
  type ApiInvocation,
  type ApiOutcome,
  type ApiState,
  type ApiWatchSession,
  apiGuarantees
} from '../../../../lib/tools/checkers/index.js'

export const prefix = 'configmaps/default/'
export const state = (name: string, revision: number, overrides: Partial<ApiState> = {}): ApiState => ({
  key: `${prefix}${name}`,
  uid: `${name}-uid`,
  revision,
  generation: 0,
  content: `${revision}`,
  desired: '',
  besides: '',
  labels: {},
  created: '2026',
  deleting: false,
  mark: '',
  tally: undefined,
  ...overrides
})

const rejected = (code: number, reason: string): ApiOutcome => ({ kind: 'failed', code, reason, definite: true })
export const lost: ApiOutcome = { kind: 'failed', code: 0, reason: 'closed', definite: false }

/**
 * An operation with its start and end time. The client is `c` by default. The `mark` of a create, update or patch is
 * its position in the list, counted from 1.
 */
export type Op = [
  verb: ApiInvocation['verb'],
  name: string,
  from: number,
  to: number,
  outcome: ApiOutcome | ApiState,
  more?: Partial<ApiInvocation>
]
const list = (revision: number, states: ApiState[], more = false): ApiOutcome => ({
  kind: 'list',
  revision,
  states,
  more
})
export const watchEvent = (type: 'ADDED' | 'MODIFIED' | 'DELETED', objectState: ApiState, atUs = 1000): ApiEvent => ({
  type,
  state: objectState,
  atUs
})
const bookmark = (revision: number): ApiEvent => ({ type: 'BOOKMARK', revision, atUs: 1000 })
const watchSession = (
  revision: number,
  known: ApiState[],
  events: readonly ApiEvent[][],
  selector?: Readonly<Record<string, string>>
): ApiWatchSession => ({
  client: 'w',
  prefix,
  selector,
  known,
  revision,
  watches: events.map((batch, index) => {
    const before = events.slice(0, index).flat().at(-1)
    const from = before === undefined ? revision : before.type === 'BOOKMARK' ? before.revision : before.state.revision
    return { from, openedUs: 0, events: [...batch], ended: index === events.length - 1 ? undefined : 'closed' }
  })
})

const a1 = state('a', 1, { mark: '1', tally: 0 })
const a2 = state('a', 2, { mark: '2', tally: 1 })
const a3 = state('a', 3, { mark: '3', tally: 2 })
const b2 = state('b', 2, { mark: '2' })
const created: Op = ['create', 'a', 0, 10, a1]
const incremented: Op = ['update', 'a', 20, 30, a2, { sentRevision: 1 }]
const front = { tier: 'front' }

interface Case {
  readonly name: string
  readonly ops?: readonly Op[]
  readonly sessions?: readonly ApiWatchSession[]
  readonly violates?: ApiGuarantee
  /** The store's history, if the checker should use it. */
  readonly store?: readonly (ApiState | [gone: string, revision: number])[]
}

export const cases: Case[] = [
  { name: 'nothing' },
  { name: 'incrementing a counter is valid', ops: [created, incremented, ['get', 'a', 40, 50, a2, { version: '' }]] },

  // Optimistic concurrency.
  {
    name: 'two successful updates of the same revision are a violation',
    ops: [created, incremented, ['update', 'a', 20, 30, a3, { sentRevision: 1 }]],
    violates: apiGuarantees.optimistic
  },
  {
    name: 'a no-op update may return the current state',
    ops: [created, incremented, ['update', 'a', 40, 50, a2, { sentRevision: 2 }]]
  },
  {
    name: 'a successful update with the wrong UID is a violation',
    ops: [created, ['update', 'a', 20, 30, a2, { sentUid: 'x' }]],
    violates: apiGuarantees.precondition
  },
  {
    name: 'an increment that overwrites another is a violation',
    ops: [created, incremented, ['update', 'a', 40, 50, state('a', 3, { mark: '3', tally: 1 })]],
    violates: apiGuarantees.noLostUpdate
  },
  {
    name: 'a spec change that no client requested is a violation',
    ops: [
      ['create', 'a', 0, 10, state('a', 1, { mark: '1', desired: 'x' })],
      ['get', 'a', 20, 30, state('a', 2, { mark: '1', desired: 'y' }), { version: '' }]
    ],
    violates: apiGuarantees.noOverwrite
  },
  {
    name: 'a write that is reverted is a violation',
    ops: [created],
    store: [a1, state('a', 2)],
    violates: apiGuarantees.noOverwrite
  },
  {
    name: 'a status update that keeps the spec is valid',
    ops: [['create', 'a', 0, 10, state('a', 1, { mark: '1', desired: 'x' })]],
    store: [state('a', 1, { mark: '1', desired: 'x' }), state('a', 2, { mark: '1', desired: 'x', content: 'status' })]
  },
  {
    name: 'a conflict after a change is valid',
    ops: [created, incremented, ['update', 'a', 40, 50, rejected(409, 'Conflict'), { sentRevision: 1 }]]
  },
  {
    name: 'a conflict without a change is a violation',
    ops: [created, ['update', 'a', 20, 30, rejected(409, 'Conflict'), { sentRevision: 1 }]],
    violates: apiGuarantees.conflictOnlyIfChanged
  },
  {
    name: 'a conflict with a later write is a violation',
    ops: [
      created,
      ['update', 'a', 40, 50, a2, { sentRevision: 1 }],
      ['update', 'a', 20, 30, rejected(409, 'Conflict'), { sentRevision: 1 }]
    ],
    violates: apiGuarantees.conflictOnlyIfChanged
  },
  {
    name: 'a conflict with an indeterminate write is valid',
    ops: [
      created,
      ['update', 'a', 12, 14, lost, { sentRevision: 1 }],
      ['update', 'a', 20, 30, rejected(409, 'Conflict'), { sentRevision: 1 }]
    ]
  },
  {
    name: 'creating an existing object successfully is a violation',
    ops: [created, ['create', 'a', 20, 30, a2]],
    violates: apiGuarantees.createOnce
  },
  {
    name: 'a create after a deletion is valid',
    ops: [
      created,
      ['delete', 'a', 12, 14, { kind: 'gone', uid: 'a-uid' }],
      ['create', 'a', 20, 30, state('a', 4, { uid: 'other', mark: '3' })]
    ]
  },
  {
    name: 'an AlreadyExists error for an object that was never created is a violation',
    ops: [['create', 'a', 20, 30, rejected(409, 'AlreadyExists')]],
    violates: apiGuarantees.existsOnlyIfCreated
  },
  { name: 'AlreadyExists', ops: [created, ['create', 'a', 20, 30, rejected(409, 'AlreadyExists')]] },
  {
    name: 'a successful delete with a stale revision is a violation',
    ops: [created, incremented, ['delete', 'a', 40, 50, { kind: 'gone', uid: 'a-uid' }, { sentRevision: 1 }]],
    violates: apiGuarantees.optimistic
  },
  {
    name: 'an indeterminate write may take effect',
    ops: [created, ['patch', 'a', 12, 14, lost], ['get', 'a', 20, 30, a2, { version: '' }]]
  },
  {
    name: 'a rejected write that takes effect is a violation',
    ops: [created, ['patch', 'a', 12, 14, rejected(409, 'Conflict')], ['get', 'a', 20, 30, a2, { version: '' }]],
    violates: apiGuarantees.noInvention
  },
  {
    name: 'an indeterminate write that takes effect twice is a violation',
    ops: [created, ['patch', 'a', 12, 14, lost], ['patch', 'a', 16, 18, a3]],
    sessions: [
      watchSession(
        1,
        [a1],
        [
          [
            watchEvent('MODIFIED', a2),
            watchEvent('MODIFIED', a3),
            watchEvent('MODIFIED', state('a', 4, { mark: '2', tally: 3 }))
          ]
        ]
      )
    ],
    violates: apiGuarantees.atMostOnce
  },
  {
    name: 'reading a state that no client wrote is a violation',
    ops: [created, ['get', 'a', 20, 30, state('a', 2, { mark: '9', tally: 7 }), { version: '' }]],
    violates: apiGuarantees.noInvention
  },
  {
    name: 'a write with a lower revision than an earlier write is a violation',
    ops: [
      ['create', 'b', 0, 10, state('b', 5, { mark: '1' })],
      ['create', 'a', 20, 30, a2]
    ],
    violates: apiGuarantees.writeOrder
  },

  // Objects.
  {
    name: 'two objects with the same UID are a violation',
    ops: [created, ['create', 'b', 20, 30, state('b', 2, { uid: 'a-uid', mark: '2' })]],
    violates: apiGuarantees.uidOnce
  },
  {
    name: 'a UID that reappears after deletion is a violation',
    ops: [
      created,
      ['delete', 'a', 12, 14, lost],
      ['create', 'a', 20, 30, state('a', 4, { uid: 'x', mark: '3' })],
      ['get', 'a', 40, 50, state('a', 5), { version: '0' }]
    ],
    violates: apiGuarantees.uidOnce
  },
  {
    name: 'a changed creation time is a violation',
    ops: [created, ['update', 'a', 20, 30, { ...a2, created: '2027' }]],
    violates: apiGuarantees.immutable
  },
  {
    name: 'a cleared deletion timestamp is a violation',
    ops: [
      created,
      ['delete', 'a', 12, 13, { kind: 'marked', uid: 'a-uid' }],
      ['patch', 'a', 14, 15, { ...a3, deleting: true }],
      ['patch', 'a', 20, 30, state('a', 4, { mark: '4', tally: 3 })]
    ],
    violates: apiGuarantees.deletionStays
  },
  {
    name: 'two states with the same revision are a violation',
    ops: [created, incremented, ['get', 'a', 40, 50, { ...a2, content: '?' }, { version: '' }]],
    violates: apiGuarantees.agreement
  },
  {
    name: 'a spec change without a new generation is a violation',
    ops: generations([1, 'x'], [1, 'y']),
    violates: apiGuarantees.generation
  },
  {
    name: 'a decreasing generation is a violation',
    ops: generations([2, 'x'], [1, 'x']),
    violates: apiGuarantees.generation
  },
  { name: 'generations', ops: generations([1, 'x'], [1, 'x'], [2, 'y']) },
  {
    name: 'a new generation without a spec change is a violation',
    ...withStoreHistory(generations([1, 'x'], [2, 'x'])),
    violates: apiGuarantees.generation
  },
  {
    name: 'a skipped generation is a violation',
    ...withStoreHistory(generations([1, 'x'], [3, 'y'])),
    violates: apiGuarantees.generation
  },
  {
    name: 'an acknowledged write that is missing from the store is a violation',
    ops: [created, incremented],
    store: [a1],
    violates: apiGuarantees.noLostWrite
  },
  {
    name: 'an acknowledged deletion that is missing from the store is a violation',
    ops: [created, ['delete', 'a', 20, 30, { kind: 'gone', uid: 'a-uid' }]],
    store: [a1],
    violates: apiGuarantees.noLostWrite
  },
  {
    name: 'a deletion that no client requested is a violation',
    ops: [created],
    store: [a1, [`${prefix}a`, 2]],
    violates: apiGuarantees.noInvention
  },

  // Reads.
  {
    name: 'a stale consistent read is a violation',
    ops: [created, incremented, ['get', 'a', 40, 50, a1, { version: '', client: 'd' }]],
    violates: apiGuarantees.consistent
  },
  {
    name: 'a read older than an earlier result of the same client is a violation',
    ops: [created, incremented, ['get', 'a', 40, 50, a1, { version: '' }]],
    violates: apiGuarantees.monotonic
  },
  {
    name: 'a read with resourceVersion 0 may be stale',
    ops: [created, incremented, ['get', 'a', 40, 50, a1, { version: '0' }]]
  },
  {
    name: 'a read that is concurrent with a write may return the old state',
    ops: [created, incremented, ['get', 'a', 25, 50, a1, { version: '' }]]
  },
  {
    name: 'a read older than the requested version is a violation',
    ops: [created, incremented, ['get', 'a', 40, 50, a1, { version: '2' }]],
    violates: apiGuarantees.notOlderThan
  },
  {
    name: 'a NotFound error for an existing object is a violation',
    ops: [created, ['get', 'a', 20, 30, rejected(404, 'NotFound'), { version: '' }]],
    violates: apiGuarantees.consistent
  },
  {
    name: 'a NotFound error after an indeterminate delete is valid',
    ops: [created, ['delete', 'a', 11, 12, lost], ['get', 'a', 20, 30, rejected(404, 'NotFound'), { version: '' }]]
  },
  {
    name: 'reading a deleted object is a violation',
    ops: [created, ['delete', 'a', 11, 12, { kind: 'gone', uid: 'a-uid' }], ['get', 'a', 20, 30, a1, { version: '' }]],
    violates: apiGuarantees.consistent
  },
  {
    name: 'a stale consistent list is a violation',
    ops: [created, incremented, ['list', '', 40, 50, list(1, [a1]), { version: '', client: 'd' }]],
    violates: apiGuarantees.consistent
  },
  {
    name: 'a list with resourceVersion 0 may be stale',
    ops: [created, incremented, ['list', '', 40, 50, list(1, [a1]), { version: '0' }]]
  },
  {
    name: 'a list whose items do not match its revision is a violation',
    ops: [created, incremented, ['list', '', 40, 50, list(2, [a1]), { version: '0' }]],
    violates: apiGuarantees.snapshot
  },
  {
    name: 'a list older than the requested version is a violation',
    ops: [created, incremented, ['list', '', 40, 50, list(1, [a1]), { version: '2' }]],
    violates: apiGuarantees.notOlderThan
  },
  {
    name: 'an exact list at another revision is a violation',
    ops: [created, incremented, ['list', '', 40, 50, list(2, [a2]), { version: '1', exact: true }]],
    violates: apiGuarantees.exact
  },
  {
    name: 'a list that omits an object is a violation',
    ops: [created, ['create', 'b', 20, 30, b2], ['list', '', 40, 50, list(2, [b2]), { version: '' }]],
    violates: apiGuarantees.snapshot
  },
  {
    name: 'a list with a duplicate object is a violation',
    ops: [created, ['list', '', 40, 50, list(1, [a1, a1]), { version: '' }]],
    violates: apiGuarantees.snapshot
  },
  {
    name: 'a list with an object that does not match the selector is a violation',
    ops: [created, ['list', '', 40, 50, list(1, [a1]), { version: '', selector: front }]],
    violates: apiGuarantees.snapshot
  },
  { name: 'pages', ops: pages(2, b2) },
  { name: 'pages from different snapshots are a violation', ops: pages(3, b2), violates: apiGuarantees.chunks },
  { name: 'pagination that ends too early is a violation', ops: pages(2), violates: apiGuarantees.snapshot },

  // Watches.
  {
    name: 'a watch that delivers every change is valid',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[watchEvent('MODIFIED', a2)]])]
  },
  {
    name: 'a watch that skips an event is a violation',
    ops: [created, incremented, ['update', 'a', 40, 50, a3]],
    sessions: [watchSession(1, [a1], [[watchEvent('MODIFIED', a3)]])],
    violates: apiGuarantees.watchReliable
  },
  {
    name: 'a watch that never catches up is a violation',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[]])],
    violates: apiGuarantees.watchCaughtUp
  },
  {
    name: 'a resumed watch that skips an event is a violation',
    ops: [created, incremented, ['update', 'a', 40, 50, a3]],
    sessions: [watchSession(0, [], [[watchEvent('ADDED', a1)], [watchEvent('MODIFIED', a3)]])],
    violates: apiGuarantees.watchReliable
  },
  {
    name: 'a watch that repeats an event is a violation',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[watchEvent('MODIFIED', a2), watchEvent('MODIFIED', a2)]])],
    violates: apiGuarantees.watchUnique
  },
  {
    name: 'a watch event from before the start revision is a violation',
    ops: [created],
    sessions: [watchSession(1, [a1], [[watchEvent('ADDED', a1)]])],
    violates: apiGuarantees.watchOrdered
  },
  {
    name: 'watch events that are out of order are a violation',
    ops: [created, ['create', 'b', 20, 30, b2]],
    sessions: [watchSession(0, [], [[watchEvent('ADDED', b2), watchEvent('ADDED', a1)]])],
    violates: apiGuarantees.watchReliable
  },
  {
    name: 'an ADDED event for a known object is a violation',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[watchEvent('ADDED', a2)]])],
    violates: apiGuarantees.watchTypes
  },
  {
    name: 'a MODIFIED event for an unknown object is a violation',
    ops: [created],
    sessions: [watchSession(0, [], [[watchEvent('MODIFIED', a1)]])],
    violates: apiGuarantees.watchTypes
  },
  {
    name: 'a DELETED event for an existing object is a violation',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[watchEvent('DELETED', a2)]])],
    violates: apiGuarantees.agreement
  },
  {
    name: 'a watch event for a change that never happened is a violation',
    store: [a1],
    ops: [created],
    sessions: [watchSession(1, [a1], [[watchEvent('MODIFIED', state('a', 2, { mark: '1', tally: 0 }))]])],
    violates: apiGuarantees.noInvention
  },
  {
    name: 'a watch event from another namespace is a violation',
    ops: [created],
    sessions: [watchSession(1, [], [[watchEvent('ADDED', state('x', 2, { key: 'configmaps/other/x' }))]])],
    violates: apiGuarantees.watchTrue
  },
  {
    name: 'bookmarks at or after the last event are valid',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[watchEvent('MODIFIED', a2), bookmark(2), bookmark(7)]])]
  },
  {
    name: 'a bookmark ahead of an undelivered event is a violation',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[bookmark(2), watchEvent('MODIFIED', a2)]])],
    violates: apiGuarantees.bookmark
  },
  {
    name: 'a bookmark older than the last event is a violation',
    ops: [created, incremented],
    sessions: [watchSession(1, [a1], [[watchEvent('MODIFIED', a2), bookmark(1)]])],
    violates: apiGuarantees.bookmark
  },
  {
    name: 'an object is ADDED when it starts matching a selector, and DELETED when it stops',
    ...selectorCase(['ADDED', 'DELETED'])
  },
  {
    name: 'a MODIFIED event for an object that starts matching a selector is a violation',
    ...selectorCase(['MODIFIED', 'DELETED']),
    violates: apiGuarantees.watchTypes
  },
  {
    name: 'a missing event for an object that stops matching a selector is a violation',
    ...selectorCase(['ADDED']),
    violates: apiGuarantees.watchCaughtUp
  }
]

function generations(...states: readonly [generation: number, desired: string][]): Op[] {
  return states.map(([generation, desired], index): Op => {
    const mark = String(index + 1)
    return [
      index === 0 ? 'create' : 'patch',
      'a',
      index * 10,
      index * 10 + 5,
      state('a', index + 1, { mark, generation, desired })
    ]
  })
}

function withStoreHistory(ops: Op[]): { ops: Op[]; store: ApiState[] } {
  return { ops, store: ops.map(([, , , , result]) => result as ApiState) }
}

function pages(revision: number, ...rest: ApiState[]): Op[] {
  const first: Op = ['list', '', 40, 50, list(2, [a1], true), { version: '', limit: 1 }]
  return [
    created,
    ['create', 'b', 20, 30, b2],
    first,
    ['list', '', 60, 70, list(revision, rest), { version: '', limit: 1, firstPage: 3 }]
  ]
}

/** Builds a case in which an object starts matching the watch's selector and then stops matching it. */
function selectorCase(types: readonly ('ADDED' | 'MODIFIED' | 'DELETED')[]): Pick<Case, 'ops' | 'sessions'> {
  const enters = { ...a2, labels: front }
  const leaves = { ...enters, revision: 3, content: '3' }
  const events = [enters, leaves].flatMap((objectState, index) =>
    types[index] === undefined ? [] : [watchEvent(types[index], objectState)]
  )
  return {
    ops: [created, ['patch', 'a', 20, 30, enters], ['patch', 'a', 40, 50, a3]],
    sessions: [watchSession(1, [], [events], front)]
  }
}
