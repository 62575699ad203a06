// The HTTPS endpoint that the scheduler and the controller manager have in common, with the metrics and the health
// check of their leader election.

import type { HttpRequest } from '../../io/http/index.js'
import { ApiClient, type ApiRef, type LeaderElector } from '../../kubernetes/client/index.js'
import { buildInfoMetric, type GateConfig, gatesOf } from '../../kubernetes/feature-gates/index.js'
import type { MetricsArgs } from '../../kubernetes/topology/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { gaugeFamily, type MetricFamily, type MetricSample } from '../../runtime/std/index.js'
import { type ApiRequestMeter, apiRequestFamily } from './api-request-meter.js'
import { DelegatedAuth } from './delegated-auth.js'
import { Endpoint, type EndpointResponse, listenForScrapes, metricsResponse, parseTarget } from './endpoint.js'
import type { AnyContext } from './extend-actor.js'
import { formatKubernetesHealth, type HealthCheck, type HealthChecks, serveHealthChecks } from './health-checks.js'

export interface SecureEndpointArgs extends MetricsArgs {
  readonly apiservers: readonly ApiRef[]
}

export interface ComponentMetrics {
  readonly families: readonly MetricFamily[]
  readonly apiRequests: readonly MetricSample[]
}

interface ElectedComponent {
  readonly election: Pick<LeaderElector, 'leading' | 'leaseName' | 'overdueMs'>
  readonly gates: GateConfig | undefined
  /** The checks of `/readyz`, in addition to that of the election. Without them, only `/healthz` is served. */
  readonly readiness?: Readonly<Record<string, HealthCheck>>
  measure(): Flow<ComponentMetrics> | ComponentMetrics
}

/** Both components tolerate a Lease that expired this long ago (`NewLeaderHealthzAdaptor`). */
const overdueMsMax = 20_000

export function startSecureEndpoint(
  ctx: AnyContext,
  { apiservers, metrics }: SecureEndpointArgs,
  component: ElectedComponent
): Endpoint | undefined {
  const { election, readiness } = component
  if (metrics === undefined) return undefined
  const auth = new DelegatedAuth(ctx, new ApiClient(ctx, { apiservers }))
  const leaderElection: HealthCheck = () =>
    election.overdueMs > overdueMsMax
      ? `failed election to renew leadership on lease kube-system/${election.leaseName}`
      : undefined
  const checks: HealthChecks = {
    healthz: { leaderElection },
    ...(readiness && { livez: { ping: () => undefined }, readyz: { leaderElection, ...readiness } })
  }
  ctx.run(listenForScrapes(ctx, metrics.firstPort, { tls: metrics.tls }))
  return new Endpoint(ctx, function* (request: HttpRequest): Flow<EndpointResponse> {
    const rejection = yield* auth.check(request)
    if (rejection !== undefined) return rejection
    if (parseTarget(request.path).path === '/metrics') return yield* serveMetrics(component)
    return yield* serveHealthChecks(checks, request.path, formatKubernetesHealth)
  })
}

function* serveMetrics({ election, gates, measure }: ElectedComponent): Flow<EndpointResponse> {
  const measuring = measure()
  const measured = 'next' in measuring ? yield* measuring : measuring
  return metricsResponse([...electedFamilies(election, measured), buildInfoMetric(gatesOf(gates))])
}

export function electedFamilies(
  election: ElectedComponent['election'],
  { families, apiRequests }: ComponentMetrics
): MetricFamily[] {
  const leadership = { labels: { name: election.leaseName }, value: Number(election.leading) }
  return [
    ...families,
    gaugeFamily('leader_election_master_status', 'Whether this instance holds the Lease.', [leadership]),
    apiRequestFamily(apiRequests)
  ]
}

/** What the scheduler and the controller manager add to their state. */
export interface ElectedMonitor {
  readonly endpoint: Endpoint | undefined
  readonly requests: ApiRequestMeter
  scrape(): MetricFamily[]
}
