// Simulated: an unknown image, with `--unknown-images simulate`. It stands where its pod says that it serves, so that whoever waits for it goes on: it
// takes every connection, and answers HTTP with a line that says what it is. Over TLS, with the certificate it was given or its kubelet's, it agrees to
// whatever the API server has it review. Its kubelet takes its probes for answered.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Answer, Certificate, Heard, Image, Process, Running } from '../program.js'
import { makeObjects } from './made-objects.js'
import { usualPorts } from './usual-ports.js'

const nothing = new Uint8Array(0)
const encoder = new TextEncoder()
const decoder = new TextDecoder('latin1')
const handshake = 22 // The first byte of TLS.
const accountFiles = '/var/run/secrets/kubernetes.io/'
const startBytesMax = 2_048 // Size limit for the request line.

export const simulated: Image = {
  repositories: [],
  entrypoint: ['(simulated)'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { begin }
}

function* begin(process: Process): Flow<Running> {
  process.out(
    `${process.image} is not known here: this container is simulated: it answers its probes, takes connections and says hello over HTTP`
  )
  if (!(yield* makeObjects(process))) {
    process.exit(1)
    return {}
  }
  const secure = process.declaredPorts.filter(isSecure)
  const own = secure.length === 0 ? undefined : yield* certificateOf(process)
  const certificate = own ?? process.kubeletCertificate
  let shown = certificate?.certPem
  const ports = new Set([...process.declaredPorts.map(({ port }) => port), ...usualPorts(process.image)])
  // Until the API server is told whom to trust, which a real program would do, it trusts the kubelet's.
  const tls = certificate && { ...certificate, other: process.kubeletCertificate }
  if (tls !== undefined) for (const { port } of secure) if (ports.delete(port)) process.listenHttp(port, tls)
  for (const port of ports) process.hear('TCP', port)
  return {
    http: ({ path, body }) => discoveryAt(path) ?? agreementTo(body) ?? { status: 200, body: greetingOf(process) },
    heard: ({ bytes, isOver }) => answerTo(process, bytes, isOver),
    *refreshed() {
      const now = secure.length === 0 ? undefined : yield* certificateOf(process)
      if (now === undefined || now.certPem === shown) return
      shown = now.certPem
      for (const { port } of secure) process.identify(port, now)
    },
    signal: signal => (signal === 'SIGHUP' ? undefined : process.exit(0))
  }
}

/** Where programs speak TLS: 443, 8443, 9443 and the like, or what the port is called; `visibility` is Kueue's API server. */
const isSecure = ({ port, name }: Process['declaredPorts'][number]): boolean =>
  port % 1000 === 443 || /https|tls|webhook|visibility/.test(name)

/** An API server that is simulated serves its group, which is empty. The metrics of nodes and pods it leaves to the real one, which has them. */
function discoveryAt(path: string): Answer | undefined {
  const [, group, version] = /^\/apis\/([^/?]+)\/([^/?]+)(?:\?.*)?$/.exec(path) ?? []
  if (group === undefined) return undefined
  if (group === 'metrics.k8s.io') return { status: 503, body: 'kabuki serves these metrics itself\n' }
  const list = { kind: 'APIResourceList', apiVersion: 'v1', groupVersion: `${group}/${version}`, resources: [] }
  return { status: 200, contentType: 'application/json', body: JSON.stringify(list) }
}

/**
 * The one that its flags name: `--tls-cert-file=/certs/cert`, `--validating-webhook-key=/certs/key`. Or a Secret that is mounted, as programs of
 * controller-runtime look for it: where it is for its metrics, it is the last choice.
 */
function* certificateOf(process: Process): Flow<Certificate | undefined> {
  const files = process.argv.flatMap(arg => {
    const [, name, path] = /^--?([\w.-]+)=(\/.+)$/.exec(arg) ?? []
    return name === undefined || path === undefined ? [] : [{ name, path }]
  })
  const named = (sign: RegExp): string | undefined => files.find(({ name }) => sign.test(name))?.path
  const isForMetrics = (path: string): number => Number(path.includes('metrics'))
  const mounted = process.mountPaths
    .filter(path => !path.startsWith(accountFiles))
    .sort((one, other) => isForMetrics(one) - isForMetrics(other))
  const pairs = [
    [named(/cert(ificate)?(-file)?$/), named(/key(-file)?$/)] as const,
    ...mounted.map(path => [`${path}/tls.crt`, `${path}/tls.key`] as const)
  ]
  for (const [certPath, keyPath] of pairs) {
    const [certPem, keyPem] = [yield* textAt(process, certPath), yield* textAt(process, keyPath)]
    if (certPem !== undefined && keyPem !== undefined) return { certPem, keyPem }
  }
  return undefined
}

function* textAt(process: Process, path: string | undefined): Flow<string | undefined> {
  const entry = path === undefined ? null : yield* process.look(path)
  return entry?.kind === 'file' ? decoder.decode(entry.bytes) : undefined
}

interface Review {
  readonly apiVersion?: string
  readonly kind?: string
  readonly request?: { readonly uid?: string; readonly desiredAPIVersion?: string; readonly objects?: readonly object[] }
}

/** Whatever is asked may be, and every object is the same in all versions. Undefined: that is no review. */
export function agreementTo(body: Uint8Array): Answer | undefined {
  try {
    const { apiVersion, kind, request } = JSON.parse(new TextDecoder().decode(body)) as Review
    const given = { uid: request?.uid }
    const convertedObjects = (request?.objects ?? []).map(object => ({ ...object, apiVersion: request?.desiredAPIVersion }))
    const response =
      kind === 'AdmissionReview'
        ? { ...given, allowed: true }
        : kind === 'ConversionReview' && { ...given, convertedObjects, result: { status: 'Success' } }
    return response ? { status: 200, contentType: 'application/json', body: JSON.stringify({ apiVersion, kind, response }) } : undefined
  } catch {
    return undefined
  }
}

const greetingOf = ({ image, pod, container }: Process): string =>
  `${image} is simulated by kabuki: container ${container} of pod ${pod.name}\n`

function answerTo(process: Process, bytes: Uint8Array, isOver: boolean): Heard {
  const [, method] = /^([A-Z]+) \S+ HTTP\/1\.[01]\r?\n/.exec(decoder.decode(bytes.subarray(0, startBytesMax))) ?? []
  // Who wants TLS is not left waiting for it.
  if (method === undefined) return { bytes: nothing, hangsUp: bytes[0] === handshake ? 'reset' : isOver }
  const body = greetingOf(process)
  const head = `HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: ${encoder.encode(body).length}\r\nconnection: close\r\n\r\n`
  return { bytes: encoder.encode(method === 'HEAD' ? head : head + body), hangsUp: true }
}
