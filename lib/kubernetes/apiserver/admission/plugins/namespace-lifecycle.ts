// The NamespaceLifecycle plugin rejects new objects in a namespace that is missing or terminating, and prevents the
// deletion of the system namespaces.
//
// The creating transaction also compares the namespace's revision, so the create fails if the namespace is deleted in
// the meantime.

import type { Flow } from '../../../../runtime/actor/index.js'
import { lastChangeOf } from '../../../aspects/index.js'
import { namespaceKind } from '../../../kinds/index.js'
import { errors, type StatusError } from '../../../object/index.js'
import { causedBy } from '../../history/rejection-causes.js'
import { cachedEntry, findEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin, TxnPart } from '../plugin.js'

const immortalNamespaces = ['default', 'kube-system', 'kube-public']

export const namespaceLifecycle: AdmissionPlugin = {
  name: 'NamespaceLifecycle',
  handles: [
    { operations: ['CREATE'], resources: ['**'], namespaced: true },
    { operations: ['DELETE'], group: '', resources: ['namespaces'] }
  ],
  admit(reader, admission) {
    if (admission.operation === 'DELETE') return rejectIfImmortal(admission)
    const entry = entryOf(reader, admission)
    if (entry === undefined) return checkAfterSync(reader, admission)
    rejectIfTerminating(admission, entry)
  },
  txnPart(reader, admission) {
    if (admission.operation === 'DELETE') return undefined
    const entry = entryOf(reader, admission)
    return entry === undefined ? txnPartAfterSync(reader, admission) : txnPartOf(admission, entry)
  }
}

const entryOf = (reader: CacheReader, { call }: Admission): CacheEntry | undefined =>
  cachedEntry(reader, namespaceKind, call.target.namespace)

/** Waits for the cache to catch up, because the namespace may have just been created. */
function* awaitEntry(reader: CacheReader, admission: Admission): Flow<CacheEntry> {
  const entry = yield* findEntry(reader, namespaceKind, admission.call.target.namespace)
  if (entry === undefined) throw errors.notFound({ group: '', resource: 'namespaces' }, admission.call.target.namespace)
  return entry
}

function* checkAfterSync(reader: CacheReader, admission: Admission): Flow<void> {
  rejectIfTerminating(admission, yield* awaitEntry(reader, admission))
}

function* txnPartAfterSync(reader: CacheReader, admission: Admission): Flow<TxnPart> {
  return txnPartOf(admission, yield* awaitEntry(reader, admission))
}

function txnPartOf(admission: Admission, entry: CacheEntry): TxnPart {
  rejectIfTerminating(admission, entry)
  return {
    compares: [{ key: entry.key, target: 'mod', result: 'equal', operand: entry.revision }],
    ops: none,
    keys: none
  }
}

const none: readonly never[] = []

function rejectIfTerminating(admission: Admission, entry: CacheEntry): void {
  // The phase is set together with the deletion timestamp, and can be read without decoding the object.
  if (entry.field('status.phase') === 'Terminating')
    throw causedBy(terminatingError(admission), lastChangeOf(entry.object(), 'terminating'))
}

function terminatingError(admission: Admission): StatusError {
  const { namespace } = admission.call.target
  const message = `unable to create new content in namespace ${namespace} because it is being terminated`
  const error = admissionForbidden(admission, message)
  const details = error.status.details ?? {}
  error.status.details = {
    ...details,
    causes: [
      {
        reason: 'NamespaceTerminating',
        message: `namespace ${namespace} is being terminated`,
        field: 'metadata.namespace'
      }
    ]
  }
  return error
}

function rejectIfImmortal(admission: Admission): void {
  if (immortalNamespaces.includes(admission.call.target.name))
    throw admissionForbidden(admission, 'this namespace may not be deleted')
}
