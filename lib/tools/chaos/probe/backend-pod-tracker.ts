// Tracks the pods behind a probed Service on threads, and finds the pod changes whose cost the probe may have missed.

import type { Container, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { couldBeWorse, type ProbeDoubt } from './doubts.js'
import { servingContainerOf, targetPortOf } from './probed-service-lookup.js'

export interface Backend {
  readonly uid: string
  readonly isReady: boolean
  readonly hasPreStop: boolean
  /**
   * True if the pod is simulated or a stand-in, and so listens immediately, and has no readiness or startup probe on a
   * port. A real server would then receive calls before it listens.
   */
  readonly skipsStartup: boolean
}

const backendsMax = 500

/** kube-proxy writes its rules at most once a second. */
const rulesLagMs = 1_000

export const hastyStopsDoubt = (count: number): ProbeDoubt => ({
  ...couldBeWorse(
    'a pod without a preStop hook was stopped. Calls can fail for up to a second then, even if none did here: add a preStop sleep'
  ),
  lostMs: count * rulesLagMs
})

/** `alternative` says how to learn when the pod would listen. */
export const skippedStartupDoubt = (alternative: string): ProbeDoubt =>
  couldBeWorse(
    'a pod was started without a readiness probe on a port. Stand-ins and simulated containers listen at once, but a real server ' +
      `loses calls until it does: add such a probe, or ${alternative}`
  )

export const checksPort = ({ readinessProbe, startupProbe }: Container): boolean =>
  [readinessProbe, startupProbe].some(probe => probe !== undefined && probe.exec === undefined)

function selects({ metadata, spec }: Service, pod: Pod): boolean {
  const selector = Object.entries(spec.selector ?? {})
  if (metadata.namespace !== pod.metadata.namespace || selector.length === 0) return false
  return selector.every(([key, value]) => getOwn(pod.metadata.labels ?? {}, key) === value)
}

function serversOf(service: Service, pod: Pod, port: number | undefined): Container[] {
  const targets =
    port === undefined
      ? (service.spec.ports ?? []).map(servicePort => servicePort.targetPort ?? servicePort.port)
      : [targetPortOf(service, port)]
  return targets.length === 0
    ? [servingContainerOf(pod, undefined)]
    : targets.map(target => servingContainerOf(pod, target))
}

/**
 * Returns up to `backendsMax` of the non-terminating pods that the Services select. If `port` is omitted, the client
 * may call any port of the Services.
 */
export function backendsOf(
  services: readonly Service[],
  pods: readonly Pod[],
  hasRealPods: boolean,
  port?: number
): Backend[] {
  const selected = pods.filter(
    pod => pod.metadata.deletionTimestamp === undefined && services.some(service => selects(service, pod))
  )
  return selected.slice(0, backendsMax).map(pod => {
    const servers = services.filter(service => selects(service, pod)).flatMap(service => serversOf(service, pod, port))
    return backendOf(pod, servers, hasRealPods)
  })
}

function backendOf({ metadata, spec, status }: Pod, servers: readonly Container[], hasRealPods: boolean): Backend {
  return {
    uid: metadata.uid ?? '',
    isReady: status?.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True') === true,
    hasPreStop:
      spec.terminationGracePeriodSeconds !== 0 && servers.every(({ lifecycle }) => lifecycle?.preStop !== undefined),
    skipsStartup: (!hasRealPods || spec.runtimeClassName === 'stand-in') && !servers.every(checksPort)
  }
}

/** Counts the ready pods without a preStop hook that have been stopped. */
export function countHastyStops(before: readonly Backend[], after: readonly Backend[]): number {
  const remainingUids = new Set(after.map(({ uid }) => uid))
  return before.filter(({ uid, isReady, hasPreStop }) => isReady && !hasPreStop && !remainingUids.has(uid)).length
}

export function backendDoubts(before: readonly Backend[], after: readonly Backend[]): ProbeDoubt[] {
  const previousUids = new Set(before.map(({ uid }) => uid))
  const wasStarted = after.some(({ uid, skipsStartup }) => skipsStartup && !previousUids.has(uid))
  return wasStarted ? [skippedStartupDoubt('use --runtime runc')] : []
}
