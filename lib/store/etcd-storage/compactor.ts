// Periodically compacts the etcd history that is older than one interval, as the upstream apiserver does
// (storage/etcd3/compact.go).
//
// All apiservers that share an etcd coordinate through one key. The apiserver that wins a compare-and-swap on that key
// compacts to the revision that it saw one interval ago. The key and protocol are the same as upstream's, so a
// kube-apiserver on the same etcd can take part.

import { type Flow, Rejection, sleep } from '../../runtime/actor/index.js'
import type { EtcdConnection, EtcdContext } from './connection.js'
import { type EtcdTxnResponse, etcdMethods } from './messages.js'

const compactRevKey = 'compact_rev_key'
const callTimeoutMs = 5_000
const encoder = new TextEncoder()

export function* compactionLoop(ctx: EtcdContext, connection: EtcdConnection, intervalMs: number): Flow<void> {
  let keyVersion = 0 // The last known version of `compactRevKey`.
  let revision = 0 // The revision one period ago.
  for (;;) {
    yield* sleep('monotonic', intervalMs)
    const response = yield* connection.call<EtcdTxnResponse>(
      etcdMethods.txn,
      claimCompactionTxn(keyVersion, revision),
      callTimeoutMs,
      false
    )
    if (response instanceof Rejection) {
      ctx.log('cannot agree on a compaction', { code: response.code, reason: response.detail })
      continue
    }
    const previousRevision = revision
    revision = response.header?.revision ?? 0
    if (!response.succeeded) {
      keyVersion = response.responses[0]?.responseRange?.kvs[0]?.version ?? 0
      continue
    }
    keyVersion++
    if (previousRevision === 0) continue // In the first round there is no earlier revision to compact to.
    const compacted = yield* connection.call(etcdMethods.compact, { revision: previousRevision }, callTimeoutMs, false)
    if (compacted instanceof Rejection && compacted.code !== 'compacted')
      ctx.log('cannot compact', { code: compacted.code, revision: previousRevision })
    else ctx.log('compacted', { revision: previousRevision })
  }
}

/** Builds a transaction that succeeds only if no other apiserver has written the key since we last saw it. */
const claimCompactionTxn = (keyVersion: number, revision: number): object => ({
  compare: [{ key: compactRevKey, result: 0, target: 0, version: keyVersion }],
  success: [{ requestPut: { key: compactRevKey, value: encoder.encode(String(revision)) } }],
  failure: [{ requestRange: { key: compactRevKey } }]
})
