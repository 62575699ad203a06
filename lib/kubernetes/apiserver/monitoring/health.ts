// Serves `/healthz`, `/livez` and `/readyz`, with the individual checks that monitoring tools and upstream's tests
// request by name.
//
// Upstream has separate post-start hooks, but this server has a single startup, so all hook checks pass or fail
// together. Startup ends when the watch cache is filled and the default objects are stored. A client that waited for
// `/healthz` or `/readyz` therefore finds the `default` namespace. `/livez` passes earlier, as upstream's does during
// its grace period, because components use it to see whether a server responds at all.
//
// As upstream, the `etcd` checks of all three probes read from the store, so they fail without a quorum.
//
// There are no checks for features that kabuki lacks: apiserver identities and peers, the loopback certificate, and
// legacy token tracking.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  formatFamilies,
  type MetricFamily,
  type MetricSample,
  prometheusContentType
} from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { errors } from '../../object/index.js'
import type { Query } from '../request/request-info.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { formatStoreFailure } from '../storage/store-client.js'
import type { MonitoringContext } from './metrics.js'

const hooks = [
  ...[
    'start-apiserver-admission-initializer',
    'generic-apiserver-start-informers',
    'priority-and-fairness-config-consumer'
  ],
  ...[
    'priority-and-fairness-filter',
    'start-apiextensions-informers',
    'start-apiextensions-controllers',
    'crd-informer-synced'
  ],
  ...['start-system-namespaces-controller', 'start-cluster-authentication-info-controller', 'storage-readiness'],
  'start-service-ip-repair-controllers',
  ...['rbac/bootstrap-roles', 'scheduling/bootstrap-system-priority-classes', 'priority-and-fairness-config-producer'],
  ...['bootstrap-controller', 'start-kubernetes-service-cidr-controller', 'start-kube-aggregator-informers'],
  ...['apiservice-status-local-available-controller', 'apiservice-status-remote-available-controller'],
  ...['apiservice-registration-controller', 'apiservice-discovery-controller', 'kube-apiserver-autoregistration']
].map(name => `poststarthook/${name}`)
const lastHooks = [
  'autoregister-completion',
  'poststarthook/apiservice-openapi-controller',
  'poststarthook/apiservice-openapiv3-controller'
]
// These checks can pass before startup has finished.
const startupIndependentChecks = ['ping', 'log', 'etcd', 'shutdown']
const etcdTimeoutMs = 2_000 // The default of upstream's --etcd-healthcheck-timeout.

const probes = ['healthz', 'livez', 'readyz'] as const
type Probe = (typeof probes)[number]

interface CheckResult {
  readonly name: string
  /** The reason why the check failed, or an empty string if it passed. */
  readonly failure: string
}

/** Returns the paths of the three probes and of each individual check. */
export const healthCheckPaths = (gates: Gates): readonly string[] =>
  probes.flatMap(probe => [`/${probe}`, ...checkNames(probe, false, gates).map(name => `/${probe}/${name}`)])

/** `name` selects a single check. An empty name selects all checks. */
export function* serveHealth(
  monitoring: MonitoringContext,
  probe: Probe,
  name: string,
  query: Query,
  isBootstrapped: boolean
): Flow<HttpReply> {
  const excluded = query.all('exclude')
  const isWanted = (check: string): boolean => (name === '' ? !excluded.includes(check) : check === name)
  const checks = yield* runChecks(monitoring, probe, isBootstrapped, isWanted)
  if (name !== '') {
    const check = checks.find(candidate => candidate.name === name)
    if (check === undefined) throw errors.unknownPath()
    return check.failure === '' ? textReply(200, 'ok') : textReply(500, `internal server error: ${check.failure}\n`)
  }
  const isHealthy = checks.every(check => excluded.includes(check.name) || check.failure === '')
  if (isHealthy && query.get('verbose') === undefined) return textReply(200, 'ok')
  const lines = checks.map(check => {
    if (excluded.includes(check.name)) return `[+]${check.name} excluded: ok`
    return check.failure === '' ? `[+]${check.name} ok` : `[-]${check.name} failed: reason withheld`
  })
  return textReply(isHealthy ? 200 : 500, `${lines.join('\n')}\n${probe} check ${isHealthy ? 'passed' : 'failed'}\n`)
}

/** Serves `/metrics/slis`, which reports the current result of each check and how often it has run. */
export function* serveSlis(monitoring: MonitoringContext, isBootstrapped: boolean): Flow<HttpReply> {
  const samples: MetricSample[] = []
  for (const type of probes)
    for (const { name, failure } of yield* runChecks(monitoring, type, isBootstrapped))
      samples.push({ labels: { name, type }, value: failure === '' ? 1 : 0 })
  const families: MetricFamily[] = [
    { name: 'kubernetes_healthcheck', type: 'gauge', help: 'Whether a check passes.', samples: samples },
    {
      name: 'kubernetes_healthchecks_total',
      type: 'counter',
      help: 'Checks by how they ended.',
      samples: monitoring.metrics.healthCheckSamples()
    }
  ]
  return { status: 200, contentType: prometheusContentType, body: encoder.encode(formatFamilies(families)) }
}

/** The store is read only if a check that needs it is wanted. */
function* runChecks(
  monitoring: MonitoringContext,
  probe: Probe,
  isBootstrapped: boolean,
  isWanted = (_name: string) => true
): Flow<readonly CheckResult[]> {
  const kmsErrors = yield* monitoring.transformer.health()
  const isStarted = isBootstrapped || probe === 'livez'
  const { ctx, store } = monitoring
  const names = checkNames(probe, kmsErrors !== undefined, monitoring.gates)
  const read = names.filter(isStoreCheck).some(isWanted) ? yield* store.revision(ctx.nowMs + etcdTimeoutMs) : undefined
  const failureOf = (name: string): string => {
    if (isStoreCheck(name) && read?.ok === false)
      return `error getting data from etcd: ${formatStoreFailure(read.error)}`
    if (name === 'shutdown' && monitoring.shutdown.hasBegun) return 'process is shutting down'
    if (name === 'kms-providers') return kmsErrors?.join(', ') ?? ''
    return isStarted || startupIndependentChecks.includes(name) ? '' : 'not finished'
  }
  const checks = names.map(name => ({ name, failure: failureOf(name) }))
  for (const check of checks)
    if (isWanted(check.name)) monitoring.metrics.recordHealthCheck(probe, check.name, check.failure === '')
  return checks
}

const isStoreCheck = (name: string): boolean => name.startsWith('etcd')

function checkNames(probe: Probe, hasKmsProviders: boolean, gates: Gates): string[] {
  const enabledHooks = hooks.filter(
    name => !name.endsWith('/storage-readiness') || gates.has('WatchCacheInitializationPostStartHook')
  )
  const [first, last] = probe === 'readyz' ? [['etcd-readiness', 'informer-sync'], ['shutdown']] : [[], []]
  return [
    ...['ping', 'log', 'etcd', ...(hasKmsProviders ? ['kms-providers'] : []), ...first],
    ...enabledHooks,
    ...lastHooks,
    ...last
  ]
}

const encoder = new TextEncoder()

export const textReply = (status: number, text: string): HttpReply => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  body: encoder.encode(text)
})
