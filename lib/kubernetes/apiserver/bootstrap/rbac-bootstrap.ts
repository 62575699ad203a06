// Writes the default roles and bindings when an apiserver starts. They exceed etcd's limit of 128 operations per
// transaction, so a new cluster gets them in two batches, with the controller and namespaced objects first. If some
// already exist, each is reconciled separately.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { clusterRoleBindingKind, clusterRoleKind, type Kind, roleBindingKind, roleKind } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { defaultPolicy, isOfController, plainPolicy } from '../authorization/rbac/default-policy.js'
import { type Correction, correctedBinding, correctedRole } from '../authorization/rbac/reconciliation.js'
import type { Send } from '../context/loopback.js'
import type { Resource } from '../resources/catalogue.js'
import { cachedEntry } from '../storage/lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import type { BootstrapContext } from './bootstrap.js'
import { type Default as Created, createAll, defaultsOf } from './first-write.js'

const retryMs = 200
const triesMax = 150 // This allows for a store outage of 30 seconds. The next apiserver to start tries again.

interface Default extends Created {
  readonly correct: (existing: never, expected: never) => Correction
}

export function* bootstrapRoles(context: BootstrapContext, send: Send): Flow<void> {
  const { clusterRoles, clusterRoleBindings, roles, roleBindings } = context.isPlain
    ? plainPolicy(context.gates)
    : defaultPolicy(context.gates)
  const defaults = (kind: Kind, objects: readonly ApiObject[], correct: Default['correct']): Default[] =>
    defaultsOf(context, kind, objects).map(one => ({ ...one, correct }))
  const ofCluster = [
    ...defaults(clusterRoleKind, clusterRoles, correctedRole),
    ...defaults(clusterRoleBindingKind, clusterRoleBindings, correctedBinding)
  ]
  const ofNamespaces = [...defaults(roleKind, roles, correctedRole), ...defaults(roleBindingKind, roleBindings, correctedBinding)]
  const ofControllers = ofCluster.filter(({ object }) => isOfController(object))
  // cluster-admin must be in the last batch, because `role-index.ts` takes it as proof that all defaults are stored.
  for (const all of [[...ofNamespaces, ...ofControllers], ofCluster.filter(one => !ofControllers.includes(one))]) {
    if (all.length > 0 && !(yield* createAll(context, all))) yield* reconcile(context, send, all)
  }
}

function* reconcile(context: BootstrapContext, send: Send, all: readonly Default[]): Flow<void> {
  let left = all
  for (let tries = 1; left.length > 0 && tries <= triesMax; tries++) {
    if (tries > 1) yield* sleep('real', retryMs)
    const fresh = yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    if (!fresh.ok) continue
    const failed: Default[] = []
    for (const one of left) {
      const { resource, object, correct } = one
      const { name = '', namespace } = object.metadata
      const existing = cachedEntry(context, resource.stored, name, namespace)?.object()
      const correction = existing === undefined ? undefined : correct(existing as never, object as never)
      if (existing !== undefined && correction === undefined) continue
      const status = yield* write(send, resource, correction, object)
      // Retry after a concurrent write, or if the store did not respond.
      if (status >= 500 || status === 409 || status === 404) failed.push(one)
    }
    left = failed
  }
}

function* write(send: Send, { kind }: Resource, correction: Correction, object: ApiObject): Flow<number> {
  const { name = '', namespace } = object.metadata
  const collection = `/apis/${kind.group}/${kind.version}/${namespace === undefined ? '' : `namespaces/${namespace}/`}${kind.plural}`
  const path = `${collection}/${encodeURIComponent(name)}`
  if (correction?.how === 'update') return yield* send('PUT', path, correction.object)
  if (correction?.how === 'replace') yield* send('DELETE', path, {})
  return yield* send('POST', collection, object)
}
