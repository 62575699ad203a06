// Dashboard: the page of a running cluster, for browsers on this machine. It is started when the first of them comes: the fabric holds its address,
// and passes connections on.
//
// It works while the apiserver, or any member of the store, is down. What it promises stands with lib/page/live.

import { controlPort } from '../lib/io/control/index.js'
import { type HttpOwner, httpPort } from '../lib/io/http/index.js'
import { resourcesPort } from '../lib/io/resources/index.js'
import type { SocketAddress } from '../lib/io/sockets/index.js'
import { tracePort } from '../lib/io/trace/index.js'
import { StoreClient } from '../lib/kubernetes/apiserver/index.js'
import { ApiClient, type ApiRef } from '../lib/kubernetes/client/index.js'
import { type ApiPlace, bodyBytesMax, PageServer, Witness } from '../lib/page/live/index.js'
import { type Actor, ask, type Context, type Flow, type Later, type Ref, sleep } from '../lib/runtime/actor/index.js'
import type { ActionRecord } from '../lib/runtime/trace/index.js'
import type { StoreRef } from '../lib/store/storage/index.js'
import type { ApiserverRef } from './apiserver.js'
import type { SupervisorProtocol } from './supervisor.js'

export interface DashboardProtocol extends HttpOwner {
  /** Where it listens. */
  place(): SocketAddress
  /** Whoever comes with that word is led to the page, once. */
  expect(visitor: { readonly ticket: string }): void
  done(action: ActionRecord): void
}

export interface DashboardArgs {
  /** The first part of the path of whoever may see it. */
  readonly token: string
  readonly title: string
  readonly controlSocket: string
  readonly stores: readonly StoreRef[]
  /** Knows which stores there are by now, where members come and go. */
  readonly supervisor?: string
  readonly apiservers: readonly ApiRef[]
  /** The API over HTTPS, for logs and terminals. */
  readonly api?: ApiPlace
}

interface State {
  readonly witness: Witness
  readonly server: PageServer
  place: SocketAddress | undefined
  readonly waiting: Later<SocketAddress>[]
}

const findTimeoutMs = 2_000
const listenTimeoutMs = 5_000
const controlTimeoutMs = 5_000
const waitMs = 50
const address = '127.0.0.1'

export const dashboard: Actor<DashboardProtocol, DashboardArgs, State, 'look'> = {
  name: 'dashboard',
  guarded: true,
  ports: [httpPort, resourcesPort, tracePort, controlPort],
  init(ctx, args) {
    const { stores, supervisor, apiservers } = args
    const find = supervisor === undefined ? undefined : () => storesPlaced(supervisor as Ref<SupervisorProtocol>)
    const witness = new Witness(ctx, new StoreClient(stores, ctx, find), apiservers as readonly ApiserverRef[])
    const server = new PageServer(ctx, args, witness, new ApiClient(ctx, { apiservers, fieldManager: 'kabuki-page' }))
    const state: State = { witness, server, place: undefined, waiting: [] }
    witness.look()
    ctx.run(listen(ctx, state))
    ctx.run(learnActions(ctx, state, args.controlSocket))
    return state
  },
  on: {
    place(ctx, state) {
      if (state.place !== undefined) return state.place
      const later = ctx.defer()
      state.waiting.push(later)
      return later
    },
    expect: (_ctx, { server }, { ticket }) => server.expect(ticket),
    done: (_ctx, { witness }, action) => witness.tell([action]),
    httpRequest: (_ctx, { server }, request) => server.request(request),
    httpClosed: (_ctx, { server }, { id }) => server.gone(id),
    httpStalled: () => undefined // Every piece waits until it is taken.
  },
  timers: {
    look: (_ctx, { witness }) => witness.look()
  }
}

function* listen(ctx: Context<DashboardProtocol, 'look'>, state: State): Flow<void> {
  const listened = yield* ask(ctx.port(httpPort), listenTimeoutMs, 'listen', { address, port: 0, bodyBytesMax, upgrades: true })
  if (!listened.ok) return ctx.stop(`cannot listen: ${listened.error.code} ${listened.error.detail}`)
  state.place = { address, port: listened.value.port }
  for (const later of state.waiting.splice(0)) ctx.answer(later, state.place)
  ctx.show({ ready: true, pages: 0 })
}

/** What was done before it ran. */
function* learnActions(ctx: Context<DashboardProtocol, 'look'>, { witness }: State, socket: string): Flow<void> {
  while (!witness.hasLooked) yield* sleep('real', waitMs)
  const call = { socket, method: 'deeds', params: {}, timeoutMs: controlTimeoutMs }
  const answer = yield* ask(ctx.port(controlPort), controlTimeoutMs, 'request', call)
  if (answer.ok) witness.tell(answer.value as readonly ActionRecord[])
}

function* storesPlaced(supervisor: Ref<SupervisorProtocol>): Flow<readonly StoreRef[]> {
  const answer = yield* ask(supervisor, findTimeoutMs, 'placed', { actor: 'store' })
  return answer.ok ? answer.value.map(store => store as string as StoreRef) : []
}
