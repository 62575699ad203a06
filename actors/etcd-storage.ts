// The etcd-storage actor lets an API server use a real etcd as its store. It translates `StorageProtocol` requests into
// gRPC calls, and has no persistent state. Each API server has its own instance. The logic is in
// lib/store/etcd-storage.
//
// It provides the guarantees of lib/store/storage as far as etcd does. Writes and reads are linearizable, except for
// reads that ask to be serializable. A failed write that may have been applied is reported as an indefinite failure.

import { grpcClientPort } from '../lib/io/grpc-client/index.js'
import { resourcesPort } from '../lib/io/resources/index.js'
import { type Actor, ask, type Flow, Rejection, reject } from '../lib/runtime/actor/index.js'
import { parseDescriptor } from '../lib/runtime/protobuf/index.js'
import {
  compactionLoop,
  EtcdConnection,
  type EtcdContext,
  type EtcdHeader,
  type EtcdRangeResponse,
  type EtcdStorageArgs,
  EtcdTranslator,
  type EtcdTxnResponse,
  EtcdWatches,
  etcdMethods,
  KeyPrefix
} from '../lib/store/etcd-storage/index.js'
import type { StorageProtocol } from '../lib/store/storage/index.js'

interface EtcdClient {
  readonly connection: EtcdConnection
  readonly watches: EtcdWatches
}

interface EtcdStorageState {
  readonly prefix: KeyPrefix
  readonly translation: EtcdTranslator
  /** This is undefined until etcd's protobuf descriptor has been loaded and the connection has started. */
  client: EtcdClient | undefined
}

const resourceTimeoutMs = 10_000
/** This matches the default of kube-apiserver's `--etcd-compaction-interval`. */
const compactEveryMsDefault = 5 * 60_000
const rejectWhileStarting = (): Rejection => reject('unavailable', 'etcd storage is starting')

export const etcdStorage: Actor<StorageProtocol, EtcdStorageArgs, EtcdStorageState> = {
  name: 'etcd-storage',
  guarded: true,
  mailboxMax: 65_536,
  ports: [grpcClientPort, resourcesPort],
  init(ctx, args) {
    const prefix = new KeyPrefix(args.prefix)
    const state: EtcdStorageState = { prefix, translation: new EtcdTranslator(prefix), client: undefined }
    ctx.show({ ready: false, problem: 'starting' })
    ctx.run(start(ctx, state, args))
    return state
  },
  on: {
    *range(ctx, { client, translation }, query) {
      const request = translation.rangeRequest(query)
      if (request instanceof Rejection) return request
      if (client === undefined) return rejectWhileStarting()
      const response = yield* client.connection.call<EtcdRangeResponse>(etcdMethods.range, request, ctx.leftMs, true)
      return response instanceof Rejection ? response : translation.rangeResponse(response, query.packed)
    },
    *revision(ctx, { client, prefix }) {
      if (client === undefined) return rejectWhileStarting()
      const request = { key: prefix.healthKey, keysOnly: true }
      const { targetRevision } = client.watches
      const response = yield* client.connection.call<EtcdRangeResponse>(etcdMethods.range, request, ctx.leftMs, true)
      if (response instanceof Rejection) return response
      const { revision } = response.header as EtcdHeader
      client.watches.advanceTo(revision, targetRevision)
      return { revision }
    },
    *txn(ctx, { client, translation }, txn) {
      const request = translation.txnRequest(txn)
      if (request instanceof Rejection) return request
      if (client === undefined) return rejectWhileStarting()
      const response = yield* client.connection.call<EtcdTxnResponse>(etcdMethods.txn, request, ctx.leftMs, false)
      return response instanceof Rejection ? response : translation.txnResponse(response)
    },
    *compact(ctx, { client }, { revision }) {
      if (client === undefined) return rejectWhileStarting()
      const response = yield* client.connection.call<{ header?: EtcdHeader }>(
        etcdMethods.compact,
        { revision },
        ctx.leftMs,
        false
      )
      return response instanceof Rejection ? response : { revision: response.header?.revision ?? 0 }
    },
    *watch(ctx, { client }, watch) {
      return client === undefined ? rejectWhileStarting() : yield* client.watches.serve(ctx, watch)
    }
  }
}

function* start(ctx: EtcdContext, state: EtcdStorageState, args: EtcdStorageArgs): Flow<void> {
  const file = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: 'etcd.json' })
  if (!file.ok) return ctx.stop(`no description of etcd's messages: ${file.error.detail}`)
  const descriptor = parseDescriptor(file.value)
  const connection = new EtcdConnection(ctx, args, descriptor)
  if (!(yield* connection.start())) return
  state.client = { connection, watches: new EtcdWatches(ctx, connection, state.translation, descriptor.methods) }
  const everyMs = args.compactEveryMs ?? compactEveryMsDefault
  if (everyMs > 0) ctx.run(compactionLoop(ctx, connection, everyMs))
}
