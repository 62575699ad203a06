// NamespaceLifecycle: nothing is created in a namespace that does not exist or is going away, and the cluster's own namespaces stay.
//
// The namespace looked at is compared in the transaction that creates, so a namespace that goes meanwhile refuses the create, too.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { type Kind, namespaceKind } from '../../../kinds/index.js'
import { errors, type StatusError } from '../../../object/index.js'
import type { Serving } from '../../serving.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Admission, Plugin, TxnPart } from '../plugin.js'
import { refusedName } from '../refusal.js'

const immortal = ['default', 'kube-system', 'kube-public']
const kind: Kind = namespaceKind

export const namespaceLifecycle: Plugin = {
  name: 'NamespaceLifecycle',
  handles: [
    { operations: ['CREATE'], resources: ['**'], namespaced: true },
    { operations: ['DELETE'], group: '', resources: ['namespaces'] }
  ],
  admit(serving, admission) {
    if (admission.operation === 'DELETE') return refuseImmortal(admission)
    const entry = entryOf(serving, admission)
    if (entry === undefined) return awaited(serving, admission)
    check(admission, entry)
  },
  txnPart(serving, admission) {
    if (admission.operation === 'DELETE') return undefined
    const entry = entryOf(serving, admission)
    return entry === undefined ? awaitedTxnPart(serving, admission) : txnPartOf(admission, entry)
  }
}

const entryOf = ({ cache }: Serving, { call }: Admission): Entry | undefined => {
  const cacher = cache.cacherOf(kind)
  return cacher.get(cacher.prefix + call.target.namespace)
}

/** The cache may be a moment behind whoever made the namespace. */
function* awaitEntry(serving: Serving, admission: Admission): Flow<Entry> {
  yield* ask(serving.ctx.self, freshTimeoutMs, 'fresh')
  const entry = entryOf(serving, admission)
  if (entry === undefined) throw errors.notFound({ group: '', resource: 'namespaces' }, admission.call.target.namespace)
  return entry
}

function* awaited(serving: Serving, admission: Admission): Flow<void> {
  check(admission, yield* awaitEntry(serving, admission))
}

function* awaitedTxnPart(serving: Serving, admission: Admission): Flow<TxnPart> {
  return txnPartOf(admission, yield* awaitEntry(serving, admission))
}

function txnPartOf(admission: Admission, entry: Entry): TxnPart {
  check(admission, entry)
  return { compares: [{ key: entry.key, target: 'mod', result: 'equal', operand: entry.revision }], ops: none, keys: none }
}

const none: readonly never[] = []

function check(admission: Admission, entry: Entry): void {
  // The phase is set together with the time of the deletion, and is at hand.
  if (entry.selectable.fields['status.phase'] === 'Terminating') throw terminating(admission)
}

function terminating(admission: Admission): StatusError {
  const { resource, target } = admission.call
  const { namespace } = target
  const message = `unable to create new content in namespace ${namespace} because it is being terminated`
  const error = errors.forbidden(resource.groupResource, refusedName(admission), message)
  const details = error.status.details ?? {}
  error.status.details = {
    ...details,
    causes: [{ reason: 'NamespaceTerminating', message: `namespace ${namespace} is being terminated`, field: 'metadata.namespace' }]
  }
  return error
}

function refuseImmortal({ call: { resource, target } }: Admission): void {
  if (immortal.includes(target.name)) throw errors.forbidden(resource.groupResource, target.name, 'this namespace may not be deleted')
}
