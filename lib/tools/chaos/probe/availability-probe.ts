// Defines a probe: what is called, from which node, and which responses count as a success.

import type { Backend } from './backend-pod-tracker.js'
import type { ProbeDoubt } from './doubts.js'

/** The ways into a Service from outside the cluster. */
export const serviceEntries = ['ingress', 'loadBalancer', 'nodePort'] as const

export interface Probe {
  /** The probe's target as the user wrote it. */
  readonly text: string
  readonly namespace: string
  /** The name of a Service. With `command`, the name of a pod, which may contain `*`. */
  readonly name: string
  /** The port to call. The default is the Service's first TCP port. */
  readonly port?: number
  readonly path: string
  /** With `tcp`, the probe only opens a connection. By default it sends an HTTP request. */
  readonly protocol?: 'tcp'
  /** If true, the probe takes the address from the API instead of DNS, as a load balancer does. */
  readonly skipsDns?: boolean
  /** If set, the client is outside the cluster. It then needs no DNS, and has no node unless it calls a NodePort. */
  readonly via?: (typeof serviceEntries)[number]
  /**
   * The `Host` header, by which an Ingress chooses its rule. With `from`, it is also the name that the pod looks up.
   */
  readonly host?: string
  /** If set, a matching pod makes the call, so its resolver and NetworkPolicies apply. The name may contain `*`. */
  readonly from?: Pick<Probe, 'text' | 'namespace' | 'name'>
  readonly command?: readonly string[]
  readonly container?: string
  /**
   * The client's node. By default, `chooseCallerNode` picks one for each call to a Service, and a command may run in a
   * matching pod on any node.
   */
  readonly node?: string
  /** The only HTTP statuses that count as a success. */
  readonly statuses?: readonly number[]
  /** Text that the response's body or the command's output must contain. */
  readonly body?: string
  readonly timeoutMs?: number
  /** The HTTP status of the call that was made before the first fault. */
  readonly baseline?: number
}

export interface ProbeCallResult {
  readonly isAnswered: boolean
  /** The reason why the call failed. It is empty if the call succeeded. */
  readonly why: string
  /** The latency, if the call succeeded or timed out. Calls that fail fast are not meaningful latency samples. */
  readonly tookMs?: number | undefined
  /** The pod that refused the call, and why. Only the simulator knows that. */
  readonly refusal?:
    | { readonly uid: string | undefined; readonly state: 'starting' | 'stopped' | 'other port' }
    | undefined
  /** The address of the last pod to which the call was sent. Only the simulator knows that. */
  readonly endpoint?: string | undefined
  /** The step at which the call failed, if that was before a response. */
  readonly failedAt?: 'lookup' | 'connection' | 'route'
  /** The client's node. */
  readonly node?: string
  readonly port?: number
  /** The HTTP status of the response, even if the call failed because of it. */
  readonly status?: number
  readonly backends?: readonly Backend[]
  /** Warnings about failures that a real client could see, but that this call could not detect. */
  readonly warnings?: readonly string[]
  readonly doubts?: readonly ProbeDoubt[]
}

export const probeIntervalMs = 100
/** The first call precedes every fault, so a verdict needs a second one. */
export const callsMin = 2
/** The default timeout of a call. A response that arrives later counts as a failure. */
export const probeTimeoutMs = 1_000
/**
 * A probe with this many unfinished calls starts no more. Calls end at their timeout, so only a stalled kabuki reaches
 * it.
 */
export const inFlightCallsMax = 60
/** The status of a reply that is not HTTP. */
export const nonHttpStatus = 0

export const isClientError = (status = 0): boolean => status >= 400 && status < 500

export const failedCall = (why: string): ProbeCallResult => ({ isAnswered: false, why })

export const timedOutCall = (timeoutMs: number, awaited = 'answer'): ProbeCallResult => ({
  ...failedCall(`no ${awaited} within ${timeoutMs} ms`),
  tookMs: timeoutMs
})

/**
 * Like a real client, a probe keeps the port of its first successful call, and expects similar responses from then on.
 */
export const withBaseline = (probe: Probe, { port, status }: ProbeCallResult): Probe => ({
  ...(port !== undefined && { port }),
  ...(status !== undefined && { baseline: status }),
  ...probe
})

const dnsLabel = '[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?'
const serviceProbePattern = new RegExp(
  `^(?:services?|svc)/(${dnsLabel})(?:\\.(${dnsLabel}))?(?::(\\d{1,5}))?(/[!-~]{0,1000})?$`
)

/**
 * Parses `service/web` or `service/web.shop:8080/healthz`. For invalid input, returns a description of the expected
 * format.
 */
export function parseServiceProbe(text: string): Probe | string {
  const [, name, namespace = 'default', digits, path = '/'] = serviceProbePattern.exec(text) ?? []
  if (name === undefined) return 'service/NAME[.NAMESPACE][:PORT][/PATH], such as service/web'
  if (digits === undefined) return { text, namespace, name, path }
  const port = Number(digits)
  return port >= 1 && port <= 65_535 ? { text, namespace, name, port, path } : 'a port from 1 to 65535'
}

const podProbePattern = new RegExp(`^pods?/([-a-z0-9*]{1,253})(?:\\.(${dnsLabel}))?$`)

/** Parses `pod/client` or `pod/client-*.shop`. For invalid input, returns a description of the expected format. */
export function parsePodProbe(text: string): Probe | string {
  const [, name, namespace = 'default'] = podProbePattern.exec(text) ?? []
  return name === undefined ? 'pod/NAME[.NAMESPACE], such as pod/client-*' : { text, namespace, name, path: '/' }
}
