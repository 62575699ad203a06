// Tests the report of an operator's missing and unused permissions.

import t from 'tap'
import type { HistoryEntry } from '../../../../lib/kubernetes/apiserver/index.js'
import { PermissionTracker } from '../../../../lib/testing/explore/analysis/index.js'

const rbac = 'rbac.authorization.k8s.io'

/** Builds a history entry from text such as "update widgets/status example.com". */
function entry(request: string, overrides: Partial<HistoryEntry> = {}): HistoryEntry {
  const [verb, path = '', apiGroup = ''] = request.split(' ')
  const [resource, subresource = ''] = path.split('/')
  return {
    verb,
    apiGroup,
    resource,
    subresource,
    namespace: 'shop',
    name: 'a',
    changes: [],
    ...overrides
  } as HistoryEntry
}
const denied = (request: string): HistoryEntry => entry(request, { denied: entry(request) })
const created = { changes: [{ type: 'created', resource: '', namespace: '', name: '', revision: 1 }] } as const
const rule = (verbs: string, resource: string, group = '', overrides = {}) => ({
  verbs: verbs.split(','),
  resources: [resource],
  apiGroups: [group],
  ...overrides
})

t.test('permissions that no request used are reported', async t => {
  const generated = Array.from({ length: 300 }, (_, at) => entry('get pods', { name: `web-${at}` }))
  const table: readonly [string, ReturnType<typeof rule>, readonly HistoryEntry[], string][] = [
    ['each verb is tracked separately', rule('get,list,delete', 'pods'), [entry('list pods')], 'get,delete pods'],
    ['a denied request does not count as use', rule('get', 'pods'), [denied('get pods')], 'get pods'],
    [
      'the API group must match',
      rule('get', 'events', 'events.k8s.io'),
      [entry('get events')],
      'get events.events.k8s.io'
    ],
    [
      'the subresource must match',
      rule('update', 'jobs/status', 'batch'),
      [entry('update jobs batch')],
      'update jobs.batch/status'
    ],
    ['any request uses a wildcard rule', rule('*', '*', '*'), [entry('get pods/log')], ''],
    [
      'a wildcard resource with a subresource is matched',
      rule('get,update', '*/scale', 'apps'),
      [entry('get deployments/scale apps')],
      'update *.apps/scale'
    ],
    ['the namespace must match', rule('get', 'pods'), [entry('get pods', { namespace: 'other' })], 'get pods'],
    [
      'the resource name must match',
      rule('get', 'pods', '', { resourceNames: ['b'] }),
      [entry('get pods')],
      'get pods'
    ],
    [
      'a named rule counts as used if there are too many names to track',
      rule('get', 'pods', '', { resourceNames: ['web-299'] }),
      generated,
      ''
    ],
    [
      'an apply that creates an object uses the create verb',
      rule('create,patch', 'pods'),
      [entry('patch pods', created)],
      ''
    ],
    [
      'finalizer permissions are never reported, because no request shows their use',
      rule('update', 'widgets/finalizers'),
      [],
      ''
    ],
    [
      'granting a permission to others counts as use',
      rule('get,list', 'pods'),
      [entry(`create roles ${rbac}`, { ...created, granted: [rule('get', 'pods')] })],
      'list pods'
    ],
    [
      'creating a role binding uses the bind verb',
      rule('bind,escalate', 'roles', rbac),
      [entry(`create rolebindings ${rbac}`, created)],
      `escalate roles.${rbac}`
    ]
  ]
  for (const [name, grantedRule, entries, expected] of table) {
    const permissions = new PermissionTracker()
    permissions.add(entries, undefined)
    const { unused } = permissions.report([{ kind: 'Role', name: 'own', namespace: 'shop', rules: [grantedRule] }])
    t.equal(unused.map(({ verbs, resource }) => `${verbs} ${resource}`).join(), expected, name)
  }
})

t.test('missing permissions are reported, and those needed only under a fault name the fault plan', async t => {
  const permissions = new PermissionTracker()
  permissions.add([denied('create events'), denied('delete jobs batch')], 'first')
  permissions.add([denied('delete jobs batch')], 'second')
  permissions.add([denied('create events'), denied('get pods/exec'), entry('create pods/exec')], undefined)
  permissions.add([denied('create events')], 'third')
  t.strictSame(permissions.report([]).lacked, [
    { verb: 'create', resource: 'events', namespace: 'shop' },
    { verb: 'delete', resource: 'jobs.batch', namespace: 'shop', plan: 'first' }
  ])
})
