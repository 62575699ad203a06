// The NamespaceLifecycle plugin rejects new objects in a namespace that is missing or terminating, and prevents the
// deletion of the system namespaces.
//
// The creating transaction also compares the namespace's revision, so the create fails if the namespace is deleted in
// the meantime.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { namespaceKind } from '../../../kinds/index.js'
import { errors, type StatusError } from '../../../object/index.js'
import { cachedEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Admission, Plugin, TxnPart } from '../plugin.js'
import { refusal } from '../refusal.js'

const immortal = ['default', 'kube-system', 'kube-public']

export const namespaceLifecycle: Plugin = {
  name: 'NamespaceLifecycle',
  handles: [
    { operations: ['CREATE'], resources: ['**'], namespaced: true },
    { operations: ['DELETE'], group: '', resources: ['namespaces'] }
  ],
  admit(reader, admission) {
    if (admission.operation === 'DELETE') return refuseImmortal(admission)
    const entry = entryOf(reader, admission)
    if (entry === undefined) return awaited(reader, admission)
    check(admission, entry)
  },
  txnPart(reader, admission) {
    if (admission.operation === 'DELETE') return undefined
    const entry = entryOf(reader, admission)
    return entry === undefined ? awaitedTxnPart(reader, admission) : txnPartOf(admission, entry)
  }
}

const entryOf = (reader: CacheReader, { call }: Admission): Entry | undefined => cachedEntry(reader, namespaceKind, call.target.namespace)

/** Waits for the cache to catch up, because the namespace may have just been created. */
function* awaitEntry(reader: CacheReader, admission: Admission): Flow<Entry> {
  yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
  const entry = entryOf(reader, admission)
  if (entry === undefined) throw errors.notFound({ group: '', resource: 'namespaces' }, admission.call.target.namespace)
  return entry
}

function* awaited(reader: CacheReader, admission: Admission): Flow<void> {
  check(admission, yield* awaitEntry(reader, admission))
}

function* awaitedTxnPart(reader: CacheReader, admission: Admission): Flow<TxnPart> {
  return txnPartOf(admission, yield* awaitEntry(reader, admission))
}

function txnPartOf(admission: Admission, entry: Entry): TxnPart {
  check(admission, entry)
  return { compares: [{ key: entry.key, target: 'mod', result: 'equal', operand: entry.revision }], ops: none, keys: none }
}

const none: readonly never[] = []

function check(admission: Admission, entry: Entry): void {
  // The phase is set together with the deletion timestamp, and can be read without decoding the object.
  if (entry.field('status.phase') === 'Terminating') throw terminating(admission)
}

function terminating(admission: Admission): StatusError {
  const { namespace } = admission.call.target
  const message = `unable to create new content in namespace ${namespace} because it is being terminated`
  const error = refusal(admission, message)
  const details = error.status.details ?? {}
  error.status.details = {
    ...details,
    causes: [{ reason: 'NamespaceTerminating', message: `namespace ${namespace} is being terminated`, field: 'metadata.namespace' }]
  }
  return error
}

function refuseImmortal(admission: Admission): void {
  if (immortal.includes(admission.call.target.name)) throw refusal(admission, 'this namespace may not be deleted')
}
