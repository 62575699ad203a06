// The etcd actor serves etcd's v3 API over gRPC. Like an etcd server, it talks only to the store member on its machine.
//
// The actor is a gateway without persistent state. If the member restarts, calls wait for it as long as they would in
// etcd. If this actor dies, only the open streams are lost. The logic and its guarantees are in
// lib/store/etcd/gateway.ts.

import { grpcPort } from '../lib/io/grpc/index.js'
import { resourcesPort } from '../lib/io/resources/index.js'
import { type Actor, ask, type Flow, machineOf, open, type Ref, sleep } from '../lib/runtime/actor/index.js'
import { type ProtobufDescriptor, parseDescriptor } from '../lib/runtime/protobuf/index.js'
import {
  type EtcdProtocol,
  type EtcdTimer,
  Gateway,
  indexOfMachine,
  requestBytesMax,
  requestOverheadBytes
} from '../lib/store/etcd/index.js'
import type { StoreMemberProtocol } from '../lib/store/member/index.js'

export interface EtcdArgs {
  readonly cluster: string
  /** This is set only if the store has etcd's timing. */
  readonly electionTimeoutMs?: number
  readonly listen: {
    readonly address: string
    /** The gateway on machine `control-N` listens on `firstPort + N`. */
    readonly firstPort: number
    /** If this is absent, connections are not encrypted. */
    readonly tls?: { readonly certPem: string; readonly keyPem: string; readonly clientCaPem: string }
  }
}

const listenTimeoutMs = 5_000
const resourceTimeoutMs = 10_000
const listenRetryMs = 50 // The previous incarnation's socket may not be closed yet.
const listenTriesMax = 100
const statusTimeoutMs = 2_000
const statusRetryMs = 50
const statusIdleMs = 5_000

type EtcdContext = Gateway['ctx']

interface EtcdState {
  /** This is undefined until etcd's protobuf descriptor has been loaded. */
  gateway: Gateway | undefined
}

export const etcd: Actor<EtcdProtocol, EtcdArgs, EtcdState, EtcdTimer> = {
  name: 'etcd',
  guarded: true,
  mailboxMax: 65_536,
  ports: [grpcPort, resourcesPort],
  init(ctx, args) {
    const state: EtcdState = { gateway: undefined }
    ctx.show({ ready: false })
    ctx.run(start(ctx, state, args))
    return state
  },
  on: {
    grpcCall: (_ctx, { gateway }, call) => gateway?.handleCall(call),
    grpcMessage: (_ctx, { gateway }, { id, message }) => gateway?.handleMessage(id, message),
    grpcHalfClosed: (_ctx, { gateway }, { id }) => gateway?.halfClosed(id),
    grpcClosed: (_ctx, { gateway }, { id }) => gateway?.closed(id),
    grpcStalled: (_ctx, { gateway }, { id }) => gateway?.stalled(id),
    grpcDrained: (_ctx, { gateway }, { id }) => gateway?.drained(id)
  },
  timers: {
    leader: (_ctx, { gateway }) => gateway?.handleLeaderLost()
  }
}

function* start(ctx: EtcdContext, state: EtcdState, args: EtcdArgs): Flow<void> {
  const file = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: 'etcd.json' })
  if (!file.ok) return ctx.stop(`no description of etcd's messages: ${file.error.detail}`)
  const descriptor = parseDescriptor(file.value)
  const scheme = args.listen.tls === undefined ? 'http' : 'https'
  const gateway = new Gateway(ctx, {
    store: `${machineOf(ctx.self)}/store` as string as Ref<StoreMemberProtocol>,
    cluster: args.cluster,
    descriptor,
    electionTimeoutMs: args.electionTimeoutMs,
    clientUrlsOf: address => [`${scheme}://${args.listen.address}:${portOf(address, args)}`]
  })
  state.gateway = gateway
  ctx.run(watchMemberStatus(ctx, gateway))
  const port = yield* listen(ctx, args, descriptor)
  if (port === undefined) return
  ctx.show({ ready: true, endpoint: `${scheme}://${args.listen.address}:${port}` })
}

const portOf = (address: string, { listen: { firstPort } }: EtcdArgs): number =>
  firstPort + Number(indexOfMachine(machineOf(address)))

function* listen(ctx: EtcdContext, args: EtcdArgs, descriptor: ProtobufDescriptor): Flow<number | undefined> {
  const { address, tls } = args.listen
  const port = portOf(ctx.self, args)
  const methods = Object.fromEntries(
    Object.entries(descriptor.methods).map(([path, { requestStream }]) => [path, { requestStream }])
  )
  const options = {
    address,
    port,
    methods,
    messageBytesMax: requestBytesMax + requestOverheadBytes,
    ...(tls === undefined ? {} : { tls })
  }
  for (let tries = 1; ; tries++) {
    const reply = yield* ask(ctx.port(grpcPort), listenTimeoutMs, 'listen', options)
    if (reply.ok) {
      ctx.log('listening', { address, port: reply.value.port })
      return reply.value.port
    }
    if (reply.error.code !== 'EADDRINUSE' || tries === listenTriesMax) {
      const problem = `cannot listen on ${address}:${port}: ${reply.error.code} ${reply.error.detail}`
      ctx.show({
        ready: false,
        fatal: true,
        problem: `${ctx.self} ${problem}. Free that port, or choose another with --etcd-port`
      })
      ctx.stop(problem)
      return undefined
    }
    yield* sleep('monotonic', listenRetryMs)
  }
}

/**
 * Tracks the member's term and leader, which the gateway needs for its responses. While the member is unreachable, the
 * gateway reports the last known term and no leader.
 */
function* watchMemberStatus(ctx: EtcdContext, gateway: Gateway): Flow<void> {
  for (;;) {
    const opened = yield* open(gateway.store, statusTimeoutMs, 'standing', undefined)
    while (opened.ok) {
      const batch = yield* opened.value.next(statusIdleMs)
      if (batch.kind === 'idle') continue
      const status = batch.kind === 'items' ? batch.items.at(-1) : undefined
      if (status === undefined) break
      gateway.isMemberDown = false
      gateway.isLearner = status.isLearner
      updateLeader(ctx, gateway, status.term, status.leader)
    }
    gateway.isMemberDown = true
    updateLeader(ctx, gateway, gateway.term, null)
    yield* sleep('monotonic', statusRetryMs)
  }
}

function updateLeader(ctx: EtcdContext, gateway: Gateway, term: number, leader: string | null): void {
  if (leader !== null) ctx.cancel('leader')
  else if (gateway.leader !== null) ctx.timer('leader', 'monotonic', gateway.leaderlessTimeoutMs)
  gateway.term = term
  gateway.leader = leader
}
