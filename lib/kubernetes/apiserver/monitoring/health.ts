// Serves `/healthz`, `/livez` and `/readyz`, with the individual checks that monitoring tools and upstream's tests
// request by name.
//
// Upstream has separate post-start hooks, but this server has a single startup, so all hook checks pass or fail
// together. Startup ends when the watch cache is filled and the default objects are stored. A client that waited for
// `/healthz` or `/readyz` therefore finds the `default` namespace. `/livez` passes earlier, as upstream's does during
// its grace period, because components use it to see whether a server responds at all.
//
// An external etcd is queried on each `/healthz` and `/readyz`, so that a load balancer avoids a server that cannot
// reach it.
//
// There are no checks for features that kabuki lacks: apiserver identities and peers, the loopback certificate, and
// legacy token tracking.

import type { Flow } from '../../../runtime/actor/index.js'
import { expositionType, type Family, formatFamilies, type Sample } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import { errors } from '../../object/index.js'
import type { Reply } from '../request/call.js'
import type { Query } from '../request/request-info.js'
import { failureText } from '../storage/store-client.js'
import type { Monitoring } from './metrics.js'

const hooks = [
  ...['start-apiserver-admission-initializer', 'generic-apiserver-start-informers', 'priority-and-fairness-config-consumer'],
  ...['priority-and-fairness-filter', 'start-apiextensions-informers', 'start-apiextensions-controllers', 'crd-informer-synced'],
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
const always = ['ping', 'log', 'etcd', 'shutdown'] // These checks can pass before startup has finished.
const etcdTimeoutMs = 2_000 // The default of upstream's --etcd-healthcheck-timeout.

const probes = ['healthz', 'livez', 'readyz'] as const
type Probe = (typeof probes)[number]

interface Check {
  readonly name: string
  /** The reason why the check failed, or an empty string if it passed. */
  readonly whyNot: string
}

/** Returns the paths of the three probes and of each individual check. */
export const checkPaths = (gates: Gates): readonly string[] =>
  probes.flatMap(probe => [`/${probe}`, ...namesOf(probe, false, gates).map(name => `/${probe}/${name}`)])

/** `name` selects a single check. An empty name selects all checks. */
export function* answerHealth(monitoring: Monitoring, probe: Probe, name: string, query: Query, hasBegun: boolean): Flow<Reply> {
  const checks = yield* checksOf(monitoring, probe, hasBegun)
  if (name !== '') {
    const check = checks.find(one => one.name === name)
    if (check === undefined) throw errors.unknownPath()
    return check.whyNot === '' ? textReply(200, 'ok') : textReply(500, `internal server error: ${check.whyNot}\n`)
  }
  const excluded = query.all('exclude')
  const isWell = checks.every(check => excluded.includes(check.name) || check.whyNot === '')
  if (isWell && query.get('verbose') === undefined) return textReply(200, 'ok')
  const lines = checks.map(check => {
    if (excluded.includes(check.name)) return `[+]${check.name} excluded: ok`
    return check.whyNot === '' ? `[+]${check.name} ok` : `[-]${check.name} failed: reason withheld`
  })
  return textReply(isWell ? 200 : 500, `${lines.join('\n')}\n${probe} check ${isWell ? 'passed' : 'failed'}\n`)
}

/** Serves `/metrics/slis`, which reports the current result of each check and how often it has run. */
export function* answerSlis(monitoring: Monitoring, hasBegun: boolean): Flow<Reply> {
  const now: Sample[] = []
  for (const type of probes)
    for (const { name, whyNot } of yield* checksOf(monitoring, type, hasBegun))
      now.push({ labels: { name, type }, value: whyNot === '' ? 1 : 0 })
  const families: Family[] = [
    { name: 'kubernetes_healthcheck', type: 'gauge', help: 'Whether a check passes.', samples: now },
    { name: 'kubernetes_healthchecks_total', type: 'counter', help: 'Checks by how they ended.', samples: monitoring.metrics.checks() }
  ]
  return { status: 200, contentType: expositionType, body: encoder.encode(formatFamilies(families)) }
}

function* checksOf(monitoring: Monitoring, probe: Probe, hasBegun: boolean): Flow<readonly Check[]> {
  const services = yield* monitoring.transformer.health()
  const isStarted = hasBegun || probe === 'livez'
  const { ctx, store } = monitoring
  const read = probe !== 'livez' && store.isWaitedFor ? yield* store.revision(ctx.nowMs + etcdTimeoutMs) : undefined
  const whyNot = (name: string): string => {
    if (name.startsWith('etcd') && read?.ok === false) return `error getting data from etcd: ${failureText(read.error)}`
    if (name === 'kms-providers') return services?.join(', ') ?? ''
    return isStarted || always.includes(name) ? '' : 'not finished'
  }
  const checks = namesOf(probe, services !== undefined, monitoring.gates).map(name => ({ name, whyNot: whyNot(name) }))
  for (const check of checks) monitoring.metrics.checked(probe, check.name, check.whyNot === '')
  return checks
}

function namesOf(probe: Probe, hasKeyServices: boolean, gates: Gates): string[] {
  const own = hooks.filter(name => !name.endsWith('/storage-readiness') || gates.has('WatchCacheInitializationPostStartHook'))
  const [first, last] = probe === 'readyz' ? [['etcd-readiness', 'informer-sync'], ['shutdown']] : [[], []]
  return [...['ping', 'log', 'etcd', ...(hasKeyServices ? ['kms-providers'] : []), ...first], ...own, ...lastHooks, ...last]
}

const encoder = new TextEncoder()

export const textReply = (status: number, text: string): Reply => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  body: encoder.encode(text)
})
