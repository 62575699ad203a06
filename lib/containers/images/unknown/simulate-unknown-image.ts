// Simulates an unknown image under `--unknown-images simulate`, so that anything that waits for the pod can proceed.
//
// It accepts connections on the pod's declared ports, and responds to HTTP with a line that identifies it. On TLS ports
// it approves every webhook review, using a mounted certificate or its kubelet's. The kubelet treats its probes as
// successful.

import type { Flow } from '../../../runtime/actor/index.js'
import type {
  Certificate,
  Image,
  ProgramContext,
  ProgramHandlers,
  ProgramResponse,
  SocketReply
} from '../stand-in-program-interface.js'
import { createBootstrapObjects } from './create-install-time-secrets.js'
import { wellKnownPorts } from './well-known-ports.js'

const noBytes = new Uint8Array(0)
const encoder = new TextEncoder()
const decoder = new TextDecoder('latin1')
const tlsHandshakeByte = 22 // The first byte of a TLS handshake.
const accountFiles = '/var/run/secrets/kubernetes.io/'
const requestLineBytesMax = 2_048

export const simulated: Image = {
  repositories: [],
  entrypoint: ['(simulated)'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { start }
}

function* start(process: ProgramContext): Flow<ProgramHandlers> {
  process.out(
    `${process.image} is not known here: this container is simulated: it answers its probes, takes connections and says hello over HTTP`
  )
  if (!(yield* createBootstrapObjects(process))) {
    process.exit(1)
    return {}
  }
  const tlsPorts = process.declaredPorts.filter(isTlsPort)
  const mountedCertificate = tlsPorts.length === 0 ? undefined : yield* findCertificate(process)
  const certificate = mountedCertificate ?? process.kubeletCertificate
  let servedPem = certificate?.certPem
  const ports = new Set([...process.declaredPorts.map(({ port }) => port), ...wellKnownPorts(process.image)])
  // The real program would register its CA with the API server. Until a CA is registered, the API server trusts the
  // kubelet's certificate.
  const tls = certificate && { ...certificate, other: process.kubeletCertificate }
  if (tls !== undefined) for (const { port } of tlsPorts) if (ports.delete(port)) process.listenHttp(port, tls)
  for (const port of ports) process.listenSocket('TCP', port)
  return {
    http: ({ path, body }) =>
      discoveryResponse(path) ?? approveReview(body) ?? { status: 200, body: greetingOf(process) },
    onData: ({ bytes, isOver }) => handleTcpData(process, bytes, isOver),
    *onVolumeChanged() {
      const current = tlsPorts.length === 0 ? undefined : yield* findCertificate(process)
      if (current === undefined || current.certPem === servedPem) return
      servedPem = current.certPem
      for (const { port } of tlsPorts) process.setCertificate(port, current)
    },
    signal: signal => (signal === 'SIGHUP' ? undefined : process.exit(0))
  }
}

/**
 * Guesses whether a port uses TLS from its number (443, 8443, 9443 and so on) or its name. `visibility` is the port of
 * Kueue's API server.
 */
const isTlsPort = ({ port, name }: ProgramContext['declaredPorts'][number]): boolean =>
  port % 1000 === 443 || /https|tls|webhook|visibility/.test(name)

/**
 * Serves an empty discovery document for a simulated aggregated API. It returns 503 for metrics.k8s.io, so that
 * kabuki's API server serves the real metrics.
 */
function discoveryResponse(path: string): ProgramResponse | undefined {
  const [, group, version] = /^\/apis\/([^/?]+)\/([^/?]+)(?:\?.*)?$/.exec(path) ?? []
  if (group === undefined) return undefined
  if (group === 'metrics.k8s.io') return { status: 503, body: 'kabuki serves these metrics itself\n' }
  const list = { kind: 'APIResourceList', apiVersion: 'v1', groupVersion: `${group}/${version}`, resources: [] }
  return { status: 200, contentType: 'application/json', body: JSON.stringify(list) }
}

/**
 * Finds the container's serving certificate. It first checks flags such as `--tls-cert-file=/certs/cert` and
 * `--validating-webhook-key=/certs/key`. It then checks mounted TLS Secrets, as controller-runtime does, and tries
 * those for metrics last.
 */
function* findCertificate(process: ProgramContext): Flow<Certificate | undefined> {
  const files = process.argv.flatMap(arg => {
    const [, name, path] = /^--?([\w.-]+)=(\/.+)$/.exec(arg) ?? []
    return name === undefined || path === undefined ? [] : [{ name, path }]
  })
  const flagValue = (pattern: RegExp): string | undefined => files.find(({ name }) => pattern.test(name))?.path
  const isForMetrics = (path: string): number => Number(path.includes('metrics'))
  const mounted = process.mountPaths
    .filter(path => !path.startsWith(accountFiles))
    .sort((one, other) => isForMetrics(one) - isForMetrics(other))
  const pairs = [
    [flagValue(/cert(ificate)?(-file)?$/), flagValue(/key(-file)?$/)] as const,
    ...mounted.map(path => [`${path}/tls.crt`, `${path}/tls.key`] as const)
  ]
  for (const [certPath, keyPath] of pairs) {
    const [certPem, keyPem] = [yield* readTextFile(process, certPath), yield* readTextFile(process, keyPath)]
    if (certPem !== undefined && keyPem !== undefined) return { certPem, keyPem }
  }
  return undefined
}

function* readTextFile(process: ProgramContext, path: string | undefined): Flow<string | undefined> {
  const entry = path === undefined ? null : yield* process.readEntry(path)
  return entry?.kind === 'file' ? decoder.decode(entry.bytes) : undefined
}

interface Review {
  readonly apiVersion?: string
  readonly kind?: string
  readonly request?: {
    readonly uid?: string
    readonly desiredAPIVersion?: string
    readonly objects?: readonly object[]
  }
}

/**
 * Allows any admission review, and converts objects by changing only their `apiVersion`. Returns undefined if the body
 * is not a review.
 */
export function approveReview(body: Uint8Array): ProgramResponse | undefined {
  try {
    const { apiVersion, kind, request } = JSON.parse(new TextDecoder().decode(body)) as Review
    const base = { uid: request?.uid }
    const convertedObjects = (request?.objects ?? []).map(object => ({
      ...object,
      apiVersion: request?.desiredAPIVersion
    }))
    const response =
      kind === 'AdmissionReview'
        ? { ...base, allowed: true }
        : kind === 'ConversionReview' && { ...base, convertedObjects, result: { status: 'Success' } }
    return response
      ? { status: 200, contentType: 'application/json', body: JSON.stringify({ apiVersion, kind, response }) }
      : undefined
  } catch {
    return undefined
  }
}

const greetingOf = ({ image, pod, container }: ProgramContext): string =>
  `${image} is simulated by kabuki: container ${container} of pod ${pod.name}\n`

function handleTcpData(process: ProgramContext, bytes: Uint8Array, isOver: boolean): SocketReply {
  const [, method] =
    /^([A-Z]+) \S+ HTTP\/1\.[01]\r?\n/.exec(decoder.decode(bytes.subarray(0, requestLineBytesMax))) ?? []
  // Reset a TLS client, so that it does not wait for a handshake.
  if (method === undefined) return { bytes: noBytes, hangsUp: bytes[0] === tlsHandshakeByte ? 'reset' : isOver }
  const body = greetingOf(process)
  const head = `HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: ${encoder.encode(body).length}\r\nconnection: close\r\n\r\n`
  return { bytes: encoder.encode(method === 'HEAD' ? head : head + body), hangsUp: true }
}
