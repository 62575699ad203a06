// Tests that Raft messages can be parsed back from their trace summary, and that other summaries are not mistaken for
// them.

import t from 'tap'
import { parseRaftSummary, summarizeMessage } from '../../../../lib/runtime/trace/index.js'

const endpoints = { from: 'control-0/store', to: 'control-1/store' }
const entry = { index: 5, term: 2, kind: 'normal', data: new Uint8Array(9) }

t.test('a batch of Raft messages is summarized message by message, with terms and indexes', async t => {
  const vote = { type: 'vote', ...endpoints, term: 2, campaign: 123, lastIndex: 30, lastTerm: 1 }
  const append = {
    type: 'append',
    ...endpoints,
    term: 2,
    prevIndex: 4,
    prevTerm: 1,
    entries: [entry, entry],
    commit: 4
  }
  const response = { type: 'voteResponse', ...endpoints, term: 2, campaign: 123, granted: true }
  t.equal(summarizeMessage({ messages: [vote] }), 'vote term 2 lastIndex 30 lastTerm 1')
  t.strictSame(parseRaftSummary(summarizeMessage({ messages: [append, response] })), [
    { type: 'append', term: 2, fields: { term: 2, prevIndex: 4, prevTerm: 1, entries: 2, commit: 4 } },
    { type: 'voteResponse', term: 2, fields: { term: 2, granted: true } }
  ])
})

t.test('the summary of a long batch ends with an ellipsis, and is parsed up to there', async t => {
  const heartbeat = { type: 'heartbeat', ...endpoints, term: 1, commit: 3, round: 1 }
  const text = summarizeMessage({ messages: Array(9).fill(heartbeat) })
  t.match(text, /; …$/)
  t.equal(parseRaftSummary(text).length, 6)
})

t.test('other summaries are not parsed as Raft messages', async t => {
  for (const text of ['', 'status 200, body 12 bytes', 'GET /api/v1/pods', 'vote', 'vote term x', '<b>vote</b> term 1'])
    t.strictSame(parseRaftSummary(text), [], text)
  t.equal(summarizeMessage({ messages: [] }), 'messages none')
  t.equal(summarizeMessage({ messages: [{ word: 'hello' }] }), 'messages word hello')
})

t.test('store requests and events are summarized with their keys', async t => {
  const put = { type: 'put', key: '/registry/pods/default/web-1', value: new Uint8Array(9) }
  t.equal(summarizeMessage({ compares: [{}, {}], success: [put], failure: [] }), 'put /registry/pods/default/web-1')
  t.equal(summarizeMessage({ compares: [], success: [put, put], failure: [] }), '2 put')
  t.equal(
    summarizeMessage({ revision: 7, events: [{ type: 'put', kv: { key: put.key, modRevision: 7 } }] }),
    `revision 7, events put ${put.key}`
  )
  t.equal(summarizeMessage([64, { method: 'GET', path: '/api/v1/pods?watch=1' }]), 'GET /api/v1/pods?watch=1')
})
