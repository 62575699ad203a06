// The API server's startup sequence: load the schemas, listen, check the stored Service addresses, and create the
// default objects.
//
// The server publishes its address and port with the fact `ready` once it serves requests. It publishes `complete` once
// all of its default objects exist.

import { httpPort } from '../../io/http/index.js'
import { resourcesPort } from '../../io/resources/index.js'
import type { SocketAddress } from '../../io/sockets/index.js'
import { type ActorFacts, ask, type Flow, sleep } from '../../runtime/actor/index.js'
import { versionedResourceName, versionOf } from '../feature-gates/index.js'
import { checkStoredServiceRanges } from './bootstrap/check-stored-ip-family.js'
import type { StorageClassOptions } from './bootstrap/storage-classes.js'
import type { NameServer, ServerContext } from './context/actor-protocol.js'
import type { ServerOptions } from './options.js'
import { bodyBytesMax } from './request/incoming-request.js'
import type { ApiServer } from './server.js'

interface ListenOptions {
  readonly address: string
  /** Port 0 selects any free port. */
  readonly port: number
  readonly tls?: { readonly certPem: string; readonly keyPem: string; readonly clientCaPem: string }
}

export interface ApiServerStartupOptions extends Pick<ServerOptions, 'settings'> {
  /** If this is absent, the server accepts requests only as actor messages. */
  readonly listen?: ListenOptions
  /** The address that the Service `kubernetes` points to. Defaults to the listening address. */
  readonly advertised?: string
  /**
   * Whether clients connect through real routes, without kabuki's address table. The server then also listens at
   * `advertised`, and does not start if the stored Services are outside its Service range.
   */
  readonly isRouted?: boolean
  /** This is set if other machines connect to the server at `advertised`. */
  readonly network?: {
    /** Whether the server itself listens at the advertised address. Otherwise the fabric listens there. */
    readonly isListening: boolean
    /** The number of this kabuki process in the cluster. */
    readonly member: number
  }
  /** The built-in DNS server. Without it, the Service `kube-dns` is not created. */
  readonly nameServer?: NameServer
  /** The CA certificate with which clients verify the server. */
  readonly rootCaPem?: string | undefined
  /** Whether the cluster has nodes or will have some. Defaults to true. */
  readonly hasNodes?: boolean
  /** The runtime handlers for which a RuntimeClass of the same name is created at startup. */
  readonly runtimeClasses?: readonly string[]
  /** The entries of `--controllers`. One that is disabled by default gets its role at startup. */
  readonly controllers?: readonly string[]
  readonly storageClasses?: StorageClassOptions
}

const resourceTimeoutMs = 10_000
const listenTimeoutMs = 5_000
const listenRetryMs = 50
const listenTriesMax = 100

export function* runApiServerStartup(
  ctx: ServerContext,
  server: ApiServer,
  options: ApiServerStartupOptions
): Flow<void> {
  let facts: ActorFacts = { ready: false }
  let failureFacts: ActorFacts = {}
  let overloadFacts: ActorFacts = {}
  let webhookFacts: ActorFacts = {}
  const publish = (newFacts: ActorFacts): void => {
    facts = { ...facts, ...newFacts }
    // A server that is shutting down has published that it is not ready.
    if (!server.components.shutdown.hasBegun) ctx.show({ ...facts, ...webhookFacts, ...failureFacts, ...overloadFacts })
  }
  server.components.failingRequests.onChange = newFacts => {
    failureFacts = newFacts
    publish({})
  }
  const { work } = server.components
  if (work !== undefined)
    work.overload.onChange = newFacts => {
      overloadFacts = newFacts
      publish({})
    }
  server.components.pluginContext.webhookRejections.onChange = newFacts => {
    webhookFacts = newFacts
    publish({})
  }
  server.components.registry.newerFeatures.onChange = (laterVersion, names) =>
    publish({ laterVersion, laterFeatures: names.join(' ') })

  // The schemas are loaded before the server listens, because an earlier request would not be checked against them.
  const name = versionedResourceName(versionOf(server.components.gates), 'schemas.json')
  const schemas = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name })
  if (!schemas.ok) return ctx.stop(`no schemas: ${schemas.error.detail}`)
  server.useSchemas(schemas.value)

  const endpoint = options.listen === undefined ? undefined : yield* openListeners(ctx, options.listen, options)
  if (options.listen !== undefined && endpoint === undefined) return

  const problem = yield* checkStoredServiceRanges(
    server.components.bootstrap,
    options.isRouted === true,
    options.network !== undefined
  )
  if (problem !== undefined) return publish({ ...endpoint, ready: false, fatal: true, problem })

  const { rootCaPem, nameServer, hasNodes = true, advertised, runtimeClasses, network } = options
  yield* server.bootstrap({
    nowMs: ctx.clusterMs,
    rootCaPem,
    nameServer,
    hasNodes,
    advertised,
    runtimeClasses,
    controllers: options.controllers,
    storageClasses: options.storageClasses,
    member: network?.member,
    endpoint: endpoint ?? { address: '127.0.0.1', port: 6443 }
  })
  publish({ ...endpoint, ready: true })
  yield* server.bootstrapRoles() // Clients need not wait for the default roles to be stored.
  publish({ complete: true })
}

/**
 * Listens at the primary address, and also at the advertised address if clients connect to it directly. Returns the
 * primary endpoint, or undefined if either listener failed.
 */
function* openListeners(
  ctx: ServerContext,
  primary: ListenOptions,
  options: ApiServerStartupOptions
): Flow<SocketAddress | undefined> {
  const proxyCaPem = options.settings?.proxies?.caPem
  const endpoint = yield* listen(ctx, primary, proxyCaPem)
  const advertised = options.advertised ?? primary.address
  const listensAtAdvertised = options.network?.isListening ?? options.isRouted === true
  if (endpoint === undefined || !listensAtAdvertised || advertised === primary.address) return endpoint
  const secondary = yield* listen(ctx, { ...primary, address: advertised }, proxyCaPem)
  return secondary === undefined ? undefined : endpoint
}

/**
 * Opens one listener, or stops the actor and returns undefined. It retries while the port is in use, because the
 * previous incarnation's socket may not be closed yet.
 */
function* listen(
  ctx: ServerContext,
  { address, port, tls }: ListenOptions,
  proxyCaPem: string | undefined
): Flow<SocketAddress | undefined> {
  for (let tries = 1; ; tries++) {
    const tlsOptions = proxyCaPem === undefined ? tls : tls && { ...tls, proxyCaPem }
    const options = {
      address,
      port,
      bodyBytesMax,
      upgrades: true as const,
      awaitsProof: true as const,
      ...(tlsOptions === undefined ? {} : { tls: tlsOptions })
    }
    const reply = yield* ask(ctx.port(httpPort), listenTimeoutMs, 'listen', options)
    if (reply.ok) {
      ctx.log('listening', { address, port: reply.value.port })
      return { address, port: reply.value.port }
    }
    if (reply.error.code !== 'EADDRINUSE' || tries === listenTriesMax) {
      const problem = `cannot listen on ${address}:${port}: ${reply.error.code} ${reply.error.detail}`
      ctx.show({
        ready: false,
        fatal: true,
        problem: `${ctx.self} ${problem}. Free that port, or choose another with --port`
      })
      ctx.stop(problem)
      return undefined
    }
    yield* sleep('monotonic', listenRetryMs)
  }
}
