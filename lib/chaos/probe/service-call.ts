// Calls a Service once, as a simple client in a pod does: it looks up the name, connects to one address, and does not retry.

import { StubResolver } from '../../io/dns/index.js'
import type { SocketsProtocol } from '../../io/sockets/index.js'
import { clusterDomain } from '../../kubernetes/kinds/index.js'
import { ask, type Failure, type Flow, type Ref } from '../../runtime/actor/index.js'
import type { Random } from '../../runtime/std/index.js'
import { failedCall, nonHttpStatus, type Probe, type ProbeCallResult, probeTimeoutMs, timedOutCall } from './availability-probe.js'
import { isHeadless, noEndpointMessage, noServiceMessage, readyAddresses, type ServiceView } from './probed-service-lookup.js'

export type ClientSockets = Ref<Pick<SocketsProtocol, 'dial' | 'fetch' | 'exchange'>>

interface Client {
  readonly sockets: ClientSockets
  readonly address: string
  readonly nameServer: string
  readonly random: Random
  onResolved(): void
}

const portGraceMs = 500 // Extra time to wait for the sockets port, which enforces the request's timeout itself.
const bodyBytesMax = 64 << 10

export function* callService(client: Client, probe: Probe, port: number, view: ServiceView): Flow<ProbeCallResult> {
  const { sockets, address: from } = client
  const { path, timeoutMs = probeTimeoutMs } = probe
  const name = `${probe.name}.${probe.namespace}.svc.${clusterDomain}`
  const failWithCause = (reason: string): ProbeCallResult =>
    failedCall(view.service === undefined ? noServiceMessage : readyAddresses(view).length === 0 ? noEndpointMessage : reason)
  const connectionFailure = ({ code }: Failure): ProbeCallResult =>
    code === 'ETIMEDOUT' || code === 'timeout' ? timedOutCall(timeoutMs) : failWithCause(`the connection failed (${code})`)
  const lookup = probe.skipsDns === true ? addressesFromApi(view) : yield* lookUp(client, name, view)
  if (lookup === undefined) return { ...timedOutCall(timeoutMs), why: 'DNS does not respond' }
  const { addresses } = lookup
  const address = addresses[Math.floor(client.random() * addresses.length)]
  if (address === undefined) return failWithCause(`DNS has no address for it (${lookup.status})`)
  client.onResolved()
  const to = { address, port, from, timeoutMs }
  if (probe.protocol === 'tcp') {
    const dialled = yield* ask(sockets, timeoutMs + portGraceMs, 'dial', to)
    return dialled.ok ? { isAnswered: true, why: '' } : connectionFailure(dialled.error)
  }
  const headers = { host: port === 80 ? name : `${name}:${port}`, 'user-agent': 'kabuki-probe' }
  const request = {
    ...to,
    scheme: 'http',
    method: 'GET',
    path,
    headers,
    bodyBytesMax: probe.body === undefined ? 1 : bodyBytesMax
  } as const
  const response = yield* ask(sockets, timeoutMs + portGraceMs, 'fetch', request)
  if (response.ok) return evaluateResponse(probe, response.value.status, new TextDecoder().decode(response.value.body))
  if (response.error.code === 'ECONNRESET' && probe.baseline === undefined)
    return failWithCause('the server closed the connection: if it does not speak HTTP, set `protocol: tcp`')
  return response.error.code.startsWith('HPE_') ? evaluateResponse(probe, nonHttpStatus, '') : connectionFailure(response.error)
}

interface Lookup {
  readonly status: string
  readonly addresses: readonly string[]
}

const addressesFromApi = (view: ServiceView): Lookup => ({
  status: '',
  addresses: isHeadless(view.service) ? readyAddresses(view) : [view.service?.spec.clusterIP ?? []].flat()
})

function* lookUp({ sockets, address, nameServer }: Client, name: string, { service }: ServiceView): Flow<Lookup | undefined> {
  const type = service?.spec.ipFamilies?.[0] === 'IPv6' ? 'AAAA' : 'A'
  const response = yield* new StubResolver(sockets, address, [nameServer]).lookup({ name, type })
  return (
    response && { status: response.status, addresses: response.records.flatMap(record => ('address' in record ? [record.address] : [])) }
  )
}

function evaluateResponse({ statuses, baseline, body }: Probe, status: number, text: string): ProbeCallResult {
  const isSuccessByDefault = baseline === undefined ? status < 500 : status === baseline || (status >= 200 && status < 300)
  if (!(statuses?.includes(status) ?? isSuccessByDefault))
    return failedCall(status === nonHttpStatus ? 'its reply is not HTTP' : `it answered with the status ${status}`)
  if (body !== undefined && !text.includes(body)) return failedCall(`its body does not contain ${JSON.stringify(body)}`)
  const warning = `the status ${status} counts as a success, because the first call got it too: add a path to the probe, or set \`status\``
  return { isAnswered: true, why: '', status, warnings: statuses === undefined && status >= 400 ? [warning] : [] }
}
