// Builds message and actor records for handwritten cluster histories.

import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'

let id = 0

export const message = (from, to, overrides = {}) => {
  const sentUs = overrides.sentUs ?? 1_000
  return {
    what: 'message',
    atUs: sentUs + 300,
    sentUs,
    id: ++id,
    cause: 0,
    from,
    to,
    kind: 'ask',
    type: 'request',
    text: '',
    ...overrides
  }
}

export const raft = (from, to, text, overrides = {}) =>
  message(from, to, { kind: 'tell', type: 'raft', text, ...overrides })

export const store = (address, atUs, facts = {}, state = 'running') => ({
  what: 'actor',
  atUs,
  address,
  actor: 'store',
  thread: address,
  state,
  reason: '',
  facts: { role: 'follower', term: 1, leader: '', ...facts }
})

export function historyFrom(...records) {
  const history = new ClusterHistory()
  history.add(records.flat())
  return history
}
