// Calls a Service once, as a simple client does: it looks up the name, connects to one address, and does not retry.

import { StubResolver } from '../../../io/dns/index.js'
import type { SocketAddress, SocketsProtocol } from '../../../io/sockets/index.js'
import { clusterDomain, type Pod } from '../../../kubernetes/kinds/index.js'
import { noRouteResponse } from '../../../kubernetes/network/index.js'
import { ask, type Failure, type Flow, type Ref } from '../../../runtime/actor/index.js'
import type { Random } from '../../../runtime/std/index.js'
import {
  failedCall,
  isClientError,
  nonHttpStatus,
  type Probe,
  type ProbeCallResult,
  probeTimeoutMs,
  timedOutCall
} from './availability-probe.js'
import { namesToLookUp } from './client-pod.js'
import {
  isHeadless,
  noEndpointMessage,
  noServiceMessage,
  readyAddresses,
  type ServiceView
} from './probed-service-lookup.js'

export type ClientSockets = Ref<Pick<SocketsProtocol, 'dial' | 'fetch' | 'exchange'>>

interface Client {
  readonly sockets: ClientSockets
  /** A client outside the cluster has none. */
  readonly address: string | undefined
  /** The pod that has the address, if the probe calls from one. */
  readonly pod?: Pod | undefined
  readonly nameServer: string
  readonly random: Random
  readonly tag: number | undefined
  onResolved(): void
}

/** What a call goes to. A client outside the cluster connects to the `entry`. */
interface CalledService {
  readonly view: ServiceView
  readonly port: number
  readonly entry: SocketAddress | undefined
}

interface Lookup {
  readonly status: string
  readonly addresses: readonly string[]
}

const portGraceMs = 500 // Extra time to wait for the sockets port, which enforces the request's timeout itself.
const bodyBytesMax = 64 << 10
const decoder = new TextDecoder()

const dnsNameOf = ({ name, namespace }: Probe): string => `${name}.${namespace}.svc.${clusterDomain}`

export function* callService(
  client: Client,
  probe: Probe,
  { view, port, entry }: CalledService
): Flow<ProbeCallResult> {
  if (entry !== undefined) return yield* connect(client, probe, entry, view)
  const lookup = probe.skipsDns === true ? addressesFromApi(view) : yield* lookUp(client, probe, view)
  if (lookup === undefined)
    return { ...timedOutCall(probe.timeoutMs ?? probeTimeoutMs), why: 'DNS does not respond', failedAt: 'lookup' }
  const { addresses } = lookup
  const address = addresses[Math.floor(client.random() * addresses.length)]
  if (address === undefined)
    return { ...failWithCause(view, `DNS has no address for it (${lookup.status})`), failedAt: 'lookup' }
  return yield* connect(client, probe, { address, port }, view)
}

function* connect(
  client: Client,
  probe: Probe,
  { address, port }: SocketAddress,
  view: ServiceView
): Flow<ProbeCallResult> {
  const { sockets, address: from, tag } = client
  const { path, timeoutMs = probeTimeoutMs } = probe
  const connectionFailure = ({ code }: Failure): ProbeCallResult => ({
    ...(code === 'ETIMEDOUT' || code === 'timeout'
      ? timedOutCall(timeoutMs)
      : failWithCause(view, `the connection failed (${code})`)),
    failedAt: 'connection'
  })
  client.onResolved()
  const to = { address, port, timeoutMs, tag, ...(from !== undefined && { from }) }
  if (probe.protocol === 'tcp') {
    const dialled = yield* ask(sockets, timeoutMs + portGraceMs, 'dial', to)
    return dialled.ok ? { isAnswered: true, why: '' } : connectionFailure(dialled.error)
  }
  const headers = {
    host: probe.host ?? (port === 80 ? dnsNameOf(probe) : `${dnsNameOf(probe)}:${port}`),
    'user-agent': 'kabuki-probe'
  }
  const readsBody = probe.body !== undefined || probe.via === 'ingress'
  const request = {
    ...to,
    scheme: 'http',
    method: 'GET',
    path,
    headers,
    bodyBytesMax: readsBody ? bodyBytesMax : 1
  } as const
  const response = yield* ask(sockets, timeoutMs + portGraceMs, 'fetch', request)
  if (response.ok) {
    const text = readsBody ? decoder.decode(response.value.body) : ''
    if (probe.via === 'ingress' && text === noRouteResponse.text)
      return { ...failedCall(text.trim()), failedAt: 'route' }
    return evaluateResponse(probe, response.value.status, text)
  }
  if (response.error.code === 'ECONNRESET' && probe.baseline === undefined)
    return failWithCause(view, 'the server closed the connection: if it does not speak HTTP, set `protocol: tcp`')
  return response.error.code.startsWith('HPE_')
    ? evaluateResponse(probe, nonHttpStatus, '')
    : connectionFailure(response.error)
}

function failWithCause(view: ServiceView, reason: string): ProbeCallResult {
  if (view.service === undefined) return failedCall(noServiceMessage)
  return failedCall(readyAddresses(view).length === 0 ? noEndpointMessage : reason)
}

const addressesFromApi = (view: ServiceView): Lookup => ({
  status: '',
  addresses: isHeadless(view.service) ? readyAddresses(view) : [view.service?.spec.clusterIP ?? []].flat()
})

/** Returns undefined if DNS does not respond. */
function* lookUp(
  { sockets, address = '', pod, nameServer }: Client,
  probe: Probe,
  { service }: ServiceView
): Flow<Lookup | undefined> {
  const type = service?.spec.ipFamilies?.[0] === 'IPv6' ? 'AAAA' : 'A'
  const resolver = new StubResolver(sockets, address, [nameServer])
  const names = pod === undefined ? [dnsNameOf(probe)] : namesToLookUp(pod, probe.host ?? dnsNameOf(probe), nameServer)
  let status = names.length === 0 ? "the pod does not use the cluster's DNS" : 'NXDOMAIN'
  for (const name of names) {
    const response = yield* resolver.lookup({ name, type })
    if (response === undefined) return undefined
    const addresses = response.records.flatMap(record => ('address' in record ? [record.address] : []))
    if (addresses.length > 0) return { status: response.status, addresses }
    if (response.status !== 'REFUSED') status = response.status
  }
  return { status, addresses: [] }
}

/** An error is never a success by default, because a server that is broken would give it too. */
function evaluateResponse({ statuses, baseline, body }: Probe, status: number, text: string): ProbeCallResult {
  const isSuccessByDefault =
    baseline === undefined ? status < 400 : status === baseline || (status >= 200 && status < 300)
  if (!(statuses?.includes(status) ?? isSuccessByDefault)) {
    if (status === nonHttpStatus) return failedCall('its reply is not HTTP')
    const isFirstCall = baseline === undefined && statuses === undefined
    const advice = `. Add a path that it serves, or set \`status: ${status}\` if you expect that`
    const reason = `it answered with the status ${status}${isFirstCall && isClientError(status) ? advice : ''}`
    return { ...failedCall(reason), status }
  }
  if (body !== undefined && !text.includes(body)) return failedCall(`its body does not contain ${JSON.stringify(body)}`)
  return { isAnswered: true, why: '', status }
}
