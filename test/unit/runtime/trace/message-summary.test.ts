// Tests that any message body is summarized in one line of bounded length.

import t from 'tap'
import { summarizeJsonMessage, summarizeMessage, summaryLengthMax } from '../../../../lib/runtime/trace/index.js'

t.test('a message body is summarized in one line, without secrets', async t => {
  const rows = [
    [undefined, ''],
    [7, '7'],
    ['text', 'text'],
    [new Uint8Array(12), '12 bytes'],
    [[], 'none'],
    [{ method: 'GET', path: '/api/v1/pods', body: new Uint8Array(3) }, 'GET /api/v1/pods'],
    [{ term: 1, name: 'a', none: undefined, empty: '', act: () => 1 }, 'term 1, name a'],
    [{ bytes: new Uint8Array(5) }, 'bytes 5 bytes'],
    [
      { name: 'root', password: 'hush', keyPem: '---', token: 7 },
      'name root, password (not shown), keyPem (not shown), token (not shown)'
    ]
  ]
  for (const [body, text] of rows) t.equal(summarizeMessage(body), text)
})

t.test('the summary of a huge or cyclic body has a bounded length', async t => {
  const cyclic: { again?: unknown } = {}
  cyclic.again = cyclic
  const many = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`field${at}`, 'x'.repeat(1000)]))
  for (const body of [
    cyclic,
    many,
    'x'.repeat(1e6),
    { method: 'GET', path: `/${'x'.repeat(1e4)}` },
    Array.from({ length: 1e5 }, () => many)
  ])
    t.ok(summarizeMessage(body).length <= summaryLengthMax)
})

t.test("a message between a user's actors is summarized with its literal values", async t => {
  const cyclic: { again?: unknown } = {}
  cyclic.again = cyclic
  const rows = [
    [undefined, ''],
    [null, 'null'],
    ['', '""'],
    [{ term: 2, votedFor: '', entries: [] }, 'term 2, votedFor "", entries []'],
    [{ entries: [{ term: 1, value: 'x' }], commit: 2 }, 'entries [{term 1, value "x"}], commit 2'],
    [[1, 2, 3, 4, 5], '[1, 2, 3, … 5 in all]'],
    [{ messages: [{ type: 'vote', term: 1 }] }, 'messages [{type "vote", term 1}]'],
    [{ user: { password: 'hush' } }, 'user {password (not shown)}'],
    [cyclic, 'again {again {again {again {…}}}}']
  ]
  for (const [body, text] of rows) t.equal(summarizeJsonMessage(body), text)
  t.equal(summarizeJsonMessage(Array(9).fill('x'.repeat(1000))).length, summaryLengthMax)
})
