// Tests the report of an operator's missing and unused permissions.

import t from 'tap'
import { Rights } from '../../lib/explore/analysis/index.js'
import type { HistoryEntry } from '../../lib/kubernetes/apiserver/index.js'

const rbac = 'rbac.authorization.k8s.io'

/** `update widgets/status example.com` */
function entry(words: string, more: Partial<HistoryEntry> = {}): HistoryEntry {
  const [verb, path = '', apiGroup = ''] = words.split(' ')
  const [resource, subresource = ''] = path.split('/')
  return { verb, apiGroup, resource, subresource, namespace: 'shop', name: 'a', changes: [], ...more } as HistoryEntry
}
const denied = (words: string): HistoryEntry => entry(words, { denied: entry(words) })
const created = { changes: [{ type: 'created', resource: '', namespace: '', name: '', revision: 1 }] } as const
const rule = (verbs: string, resource: string, group = '', more = {}) => ({
  verbs: verbs.split(','),
  resources: [resource],
  apiGroups: [group],
  ...more
})

t.test('what was never used', async t => {
  const generated = Array.from({ length: 300 }, (_, at) => entry('get pods', { name: `web-${at}` }))
  const table: readonly [string, ReturnType<typeof rule>, readonly HistoryEntry[], string][] = [
    ['by verb', rule('get,list,delete', 'pods'), [entry('list pods')], 'get,delete pods'],
    ['a denial is no use', rule('get', 'pods'), [denied('get pods')], 'get pods'],
    ['by group', rule('get', 'events', 'events.k8s.io'), [entry('get events')], 'get events.events.k8s.io'],
    ['a subresource', rule('update', 'jobs/status', 'batch'), [entry('update jobs batch')], 'update jobs.batch/status'],
    ['any use of a wildcard', rule('*', '*', '*'), [entry('get pods/log')], ''],
    ['a subresource of all', rule('get,update', '*/scale', 'apps'), [entry('get deployments/scale apps')], 'update *.apps/scale'],
    ['another namespace', rule('get', 'pods'), [entry('get pods', { namespace: 'other' })], 'get pods'],
    ['another name', rule('get', 'pods', '', { resourceNames: ['b'] }), [entry('get pods')], 'get pods'],
    ['too many names to keep', rule('get', 'pods', '', { resourceNames: ['web-299'] }), generated, ''],
    ['an apply that creates', rule('create,patch', 'pods'), [entry('patch pods', created)], ''],
    ['no request asks for finalizers', rule('update', 'widgets/finalizers'), [], ''],
    ['given away', rule('get,list', 'pods'), [entry(`create roles ${rbac}`, { ...created, granted: [rule('get', 'pods')] })], 'list pods'],
    [
      'bound without holding',
      rule('bind,escalate', 'roles', rbac),
      [entry(`create rolebindings ${rbac}`, created)],
      `escalate roles.${rbac}`
    ]
  ]
  for (const [what, given, entries, expected] of table) {
    const rights = new Rights()
    rights.add(entries, undefined)
    const { unused } = rights.report([{ kind: 'Role', name: 'own', namespace: 'shop', rules: [given] }])
    t.equal(unused.map(({ verbs, resource }) => `${verbs} ${resource}`).join(), expected, what)
  }
})

t.test('what was lacked, and whether only under a fault', async t => {
  const rights = new Rights()
  rights.add([denied('create events'), denied('delete jobs batch')], 'first')
  rights.add([denied('delete jobs batch')], 'second')
  rights.add([denied('create events'), denied('get pods/exec'), entry('create pods/exec')], undefined)
  rights.add([denied('create events')], 'third')
  t.strictSame(rights.report([]).lacked, [
    { verb: 'create', resource: 'events', namespace: 'shop' },
    { verb: 'delete', resource: 'jobs.batch', namespace: 'shop', plan: 'first' }
  ])
})
