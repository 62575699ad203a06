// The dns actor is the cluster's DNS server, and the default endpoint of the Service `kube-dns`. Unless the cluster can
// have real pods, the actor starts on demand, with the first stand-in container or at the first lookup. It receives
// queries from the dns port, and watches Services and EndpointSlices through the API servers. The logic that resolves
// names is in lib/kubernetes/proxy/cluster-dns.ts.
//
// The server listens only after its informers have synced, so it never denies a name whose record is still loading.
// While the API is unavailable, the server responds from its cache.

import { type DnsOwner, dnsPort } from '../lib/io/dns/index.js'
import type { SocketAddress } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, type ClientTiming, Informer, resources } from '../lib/kubernetes/client/index.js'
import type { EndpointSlice, Service } from '../lib/kubernetes/kinds/index.js'
import { IsolatedClients, resolveClusterName, serviceOf, shouldForward } from '../lib/kubernetes/proxy/index.js'
import { type Actor, ask, type Context, type Flow, sleep } from '../lib/runtime/actor/index.js'

export interface ClusterDnsProtocol extends DnsOwner {
  /** The fabric polls this while it holds back the first lookups. */
  isListening(): boolean
  /** Names the node of each workload client that a fault has isolated, by the client's address. */
  setIsolatedClients(nodes: Readonly<Record<string, string>>): void
}

interface DnsArgs {
  readonly apiservers: readonly ApiRef[]
  readonly listen: SocketAddress
  readonly hasHostAlias?: boolean
  readonly clientTiming?: Partial<ClientTiming> | undefined
}

interface DnsState {
  readonly args: DnsArgs
  readonly services: Informer<Service>
  readonly slices: Informer<EndpointSlice>
  readonly isolated: IsolatedClients
  phase: 'syncing' | 'binding' | 'listening'
}

const listenTimeoutMs = 5_000
const retryMs = 1_000

export const dns: Actor<ClusterDnsProtocol, DnsArgs, DnsState> = {
  name: 'dns',
  ports: [dnsPort],
  init(ctx, args) {
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'dns', timing: args.clientTiming })
    const services = new Informer<Service>(ctx, client, { resource: resources.services })
    const slices = new Informer<EndpointSlice>(ctx, client, {
      resource: resources.endpointSlices,
      indexers: { service: serviceOf }
    })
    services.start()
    slices.start()
    ctx.show({ ready: false })
    return { args, services, slices, isolated: new IsolatedClients(), phase: 'syncing' }
  },
  on: {
    isListening: (_ctx, { phase }) => phase === 'listening',
    setIsolatedClients: (_ctx, { isolated, slices }, nodes) => isolated.update(nodes, [...slices.store.values()]),
    question(_ctx, { args, services, slices, isolated }, query) {
      const source = {
        hasHostAlias: args.hasHostAlias === true,
        service: (key: string) => services.store.get(key),
        slices: (key: string) => slices.store.byIndex('service', key),
        services: () => services.store.values()
      }
      const localSource = isolated.sourceFor(query.client, source)
      const local = localSource && resolveClusterName(query, localSource)
      const response = local?.status === 'NOERROR' ? local : resolveClusterName(query, source)
      return shouldForward(query, response) ? { ...response, isExternal: true } : response
    }
  },
  settled(ctx, state) {
    if (state.phase !== 'syncing' || !state.services.synced || !state.slices.synced) return
    state.phase = 'binding'
    ctx.run(listen(ctx, state))
  }
}

/**
 * Starts the DNS listener. It retries after a failure, because the previous incarnation's socket may not be closed yet.
 */
function* listen(ctx: Context<ClusterDnsProtocol>, state: DnsState): Flow<void> {
  for (;;) {
    const reply = yield* ask(ctx.port(dnsPort), listenTimeoutMs, 'serve', state.args.listen)
    if (reply.ok) break
    ctx.show({ ready: false, problem: `cannot listen: ${reply.error.detail}` })
    yield* sleep('monotonic', retryMs)
  }
  state.phase = 'listening'
  ctx.show({ ready: true })
}
