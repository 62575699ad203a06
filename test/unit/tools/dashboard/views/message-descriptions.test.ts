// Tests the descriptions that are built from the message summaries in a trace.

import t from 'tap'
import { causalChainOf, describeMessage, summarizeChain } from '../../../../../lib/tools/dashboard/views/index.js'
import { keyOfCall, parseApiCall } from '../../../../../lib/tools/dashboard/views/messages/parse-api-request.js'
import { historyFrom, message, raft } from './message-builders.js'

t.test('an API request is parsed into its verb and object key', async t => {
  const cases = [
    ['GET /api/v1/nodes?limit=500', 'list nodes'],
    ['GET /api/v1/nodes/worker-1', 'read nodes/worker-1'],
    ['GET /apis/apps/v1/deployments?watch=true&resourceVersion=5', 'watch deployments'],
    ['POST /apis/apps/v1/namespaces/default/deployments?fieldManager=x', 'create deployments/default'],
    ['POST /api/v1/namespaces/default/pods/web-1/binding', 'bind pods/default/web-1'],
    ['POST /api/v1/namespaces/default/pods/web-1/eviction', 'evict pods/default/web-1'],
    ['DELETE /api/v1/namespaces/default/pods/web-1', 'delete pods/default/web-1'],
    ['GET /readyz', 'read /readyz']
  ]
  for (const [text, expected] of cases) {
    const call = parseApiCall(text)
    t.equal(`${call.verb} ${keyOfCall(call)}`, expected, text)
  }
  for (const text of ['', 'status 200', 'FETCH /api/v1/pods', 'GET api']) t.equal(parseApiCall(text), undefined, text)
})

t.test('each kind of message gets a readable description', async t => {
  const [a, b] = ['a/x', 'b/y']
  const cases = [
    [
      message(a, b, { text: 'PATCH /api/v1/namespaces/default/pods/web-1/status' }),
      'asks to patch pods/default/web-1/status'
    ],
    [
      message('a/apiserver:http', 'a/apiserver', { kind: 'tell', type: 'httpRequest', text: 'GET /api/v1/pods' }),
      'asks to list pods'
    ],
    [message(a, b, { type: 'txn', text: 'put /registry/pods/default/web-1' }), 'asks to write pods/default/web-1'],
    [
      message(a, b, { kind: 'failure', type: '', text: 'code timeout, definite false, detail too late' }),
      'rejects the request: timeout, too late'
    ],
    [message(a, b, { kind: 'answer', type: '', text: '' }), 'responds'],
    [raft(a, b, 'voteResponse term 2 granted false'), 'denies its vote in term 2'],
    [
      raft(a, b, 'append term 1 prevIndex 4 prevTerm 1 entries 1 commit 4; heartbeat term 1 commit 4 round 2'),
      /^sends entry 5 .*; sends a heartbeat in term 1/
    ],
    [raft(a, b, ''), 'sends a Raft message'],
    [message(a, b, { kind: 'tell', type: '<b>', text: '<img src=x>' }), 'sends <b>: <img src=x>']
  ]
  for (const [record, expected] of cases) t.match(describeMessage(record), expected)
})

t.test('the sender of an HTTPS request is shown as a client', async t => {
  const request = message('c0/apiserver:http', 'c0/apiserver', {
    kind: 'tell',
    type: 'httpRequest',
    text: 'DELETE /api/v1/namespaces/default/pods/web-1'
  })
  const history = historyFrom(request)
  t.match(summarizeChain(history, causalChainOf(history, request.id)).steps, [
    { actor: 'a client', text: /^asks to delete pods\/default\/web-1/ }
  ])
})
