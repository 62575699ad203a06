// Tests which rules the `api` fault rejects, and how it describes the others.

import t from 'tap'
import { describeFault, readFault } from '../../../lib/faults/index.js'

const read = (rule: object) => readFault({ action: 'api', ...rule })

t.test('an API rule with invalid or contradictory options is rejected', async t => {
  for (const [rule, message, path] of [
    [{ user: 'ann' }, /needs an effect/, []],
    [{ fail: 500, loseAnswer: true }, /has one effect/, ['loseAnswer']],
    [{ watch: 'end', delay: '1s' }, /has one effect/, ['watch']],
    [{ fail: 418 }, /expected one of 403, 409/, ['fail']],
    [{ fail: 500, retryAfter: '1s' }, /requires --fail 429/, ['retryAfter']],
    [{ fail: 429, retryAfter: '1500ms' }, /whole seconds/, ['retryAfter']],
    [{ fail: 500, seed: 1 }, /add --share/, ['seed']],
    [{ fail: 500, verb: 'post' }, /expected get, list/, ['verb']],
    [{ fail: 409, verb: 'update,get' }, /does not apply to get/, ['verb']],
    [{ loseAnswer: true, verb: 'watch' }, /does not apply to watch/, ['verb']],
    [{ watch: 'end', verb: 'list' }, /only to: watch/, ['verb']],
    [{ stale: 1, verb: 'get' }, /only to: list/, ['verb']],
    [{ fail: 500, changes: true, verb: 'get' }, /does not apply to get/, ['verb']],
    [{ watch: 'gap', changes: true }, /--changes applies to writes, but --watch does not/, ['changes']],
    [{ watch: 'end', before: 7 }, /requires --watch expire/, ['before']],
    [{ stale: 1, asOf: 7 }, /has one effect/, ['asOf']],
    [{ fail: 500, resource: 'pods,-cm' }, /as in RBAC: configmaps/, ['resource']],
    [{ fail: 500, resource: 'pods,' }, /a lower-case plural/, ['resource']],
    [{ fail: 500, resource: 'cm' }, /as in RBAC: configmaps/, ['resource']],
    [{ fail: 500, resource: 'Deployment.apps' }, /as in RBAC: deployments/, ['resource']],
    [{ fail: 500, resource: 'apps/v1/deployments' }, /a lower-case plural/, ['resource']],
    [{ fail: 500, resource: 'faults.kabuki.dev' }, /rules cannot match the group/, ['resource']],
    [{ fail: 500, resource: 'nodes', namespace: 'shop' }, /nodes are not namespaced/, ['namespace']]
  ] as const)
    t.throws(() => read(rule), { message, path }, JSON.stringify(rule))
})

t.test('an API rule is described by an English sentence', async t => {
  for (const [rule, sentence] of [
    [
      { user: 'ann', verb: 'create', resource: 'configmaps', fail: 500, times: 1 },
      'one request (create configmaps) of ann fail with 500'
    ],
    [
      { resource: 'widgets.example.com/status', nth: 3, hold: 'after' },
      'request 3 (widgets.example.com/status) of everybody wait after the commit'
    ],
    [{ changes: true, nth: 2, name: 'web-*', fail: 500 }, 'change 2 (web-*) of everybody fail with 500'],
    [{ watch: 'expire', before: 7 }, 'watches (from before revision 7) of everybody expire with 410'],
    [{ asOf: 7 }, 'lists of everybody show the state at revision 7'],
    [{ targets: ['scheduler'], hold: 'after', delay: '2s' }, 'requests of scheduler be answered 2s late'],
    [{ targets: ['scheduler'], watch: 'hold', delay: '2s' }, 'watches of scheduler be 2s late'],
    [
      { group: 'devs', share: '30%', seed: 7, stale: 2 },
      'lists of the group devs, with a probability of 30%, lack the last 2 changes'
    ]
  ] as const)
    t.equal(describeFault(read(rule)), `You make ${sentence}`)
})
