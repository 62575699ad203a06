// Builds message and actor records for handwritten cluster histories.

import { Chronicle } from '../../../lib/dashboard/cluster-history/index.js'

let id = 0

export const message = (from, to, more = {}) => {
  const sentUs = more.sentUs ?? 1_000
  return { what: 'message', atUs: sentUs + 300, sentUs, id: ++id, cause: 0, from, to, kind: 'ask', type: 'request', text: '', ...more }
}

export const raft = (from, to, text, more = {}) => message(from, to, { kind: 'tell', type: 'raft', text, ...more })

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

export function chronicleOf(...records) {
  const chronicle = new Chronicle()
  chronicle.add(records.flat())
  return chronicle
}
