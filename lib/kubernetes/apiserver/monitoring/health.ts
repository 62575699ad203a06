// Health: `/healthz`, `/livez` and `/readyz`: whether a server serves, with the checks that monitors and upstream's tests ask for by name.
//
// What upstream's server starts in hooks of its own is here part of one start. It ends when the watch cache has every object, and what every
// cluster has is stored: whoever waited for `/healthz` or `/readyz` finds the namespace `default`. So these checks fail and pass together.
// `/livez` passes before, as upstream's does within its grace period: the components ask it whether a server answers at all.
// A real etcd is asked at each `/healthz` and `/readyz`, so that a load balancer leaves a server that is cut off from it.
// There is no check of what is not here: identities and peers of apiservers, a loopback certificate, tracking of legacy tokens.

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
const always = ['ping', 'log', 'etcd', 'shutdown'] // Who answers has these.
const etcdTimeoutMs = 2_000 // As upstream's --etcd-healthcheck-timeout.

const probes = ['healthz', 'livez', 'readyz'] as const
type Probe = (typeof probes)[number]

interface Check {
  readonly name: string
  /** Empty: all is well. */
  readonly whyNot: string
}

/** Under which each check stands alone. */
export const checkPaths = (gates: Gates): readonly string[] =>
  probes.flatMap(probe => [`/${probe}`, ...namesOf(probe, false, gates).map(name => `/${probe}/${name}`)])

/** `name`: one of the checks, or '' for all. */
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

/** `/metrics/slis`: what the checks say now, and how often each was made. */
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
