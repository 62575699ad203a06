// Parses the KubeSchedulerConfiguration (kubescheduler.config.k8s.io/v1) of `--scheduler-config` into this scheduler's
// settings.
//
// Every unknown, unsupported or invalid field is reported with its path. If there are no errors, every setting in the
// file takes effect.

import type { RateLimit } from '../../client/index.js'
import { defaultGates } from '../../feature-gates/index.js'
import { ConfigReader } from '../../object/index.js'
import type { UserPlugin } from '../extenders/call-user-plugin.js'
import type { Plugin } from '../framework/plugin.js'
import { type BackOffLimits, queueLimits } from '../queue.js'
import { type ExtenderSettings, extendersOf } from './parse-extenders.js'
import { type ProfileDefaults, profileOf } from './parse-profile.js'
import { defaultSchedulerName, type SchedulerProfile } from './profile.js'

export interface SchedulerSettings {
  readonly rateLimit: Partial<RateLimit>
  readonly profiles: readonly SchedulerProfile[]
  readonly extenders: readonly ExtenderSettings[]
  readonly backOff: BackOffLimits
  readonly election: ElectionSettings
}

export interface ElectionSettings {
  readonly name?: string
  readonly leaseDurationMs?: number
  readonly renewDeadlineMs?: number
  readonly retryPeriodMs?: number
}

export type SchedulerSettingsResult =
  | { readonly ok: true; readonly settings: SchedulerSettings }
  | { readonly ok: false; readonly errors: readonly string[] }

const apiVersion = 'kubescheduler.config.k8s.io/v1'
const leaseName = /^(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/
const secondsMax = 86_400
const builtInMessage = 'the scheduler is a part of this cluster: leave it out'

/**
 * `value` is the parsed file. `plugins` are the user's plugins, which are enabled in every profile that does not
 * disable them.
 */
export function parseSchedulerSettings(
  value: unknown,
  plugins: readonly UserPlugin[] = [],
  gates = defaultGates
): SchedulerSettingsResult {
  const fields = new ConfigReader(value)
  if (fields.raw('apiVersion') !== apiVersion) fields.fault('apiVersion', `must be ${apiVersion}`)
  if (fields.raw('kind') !== 'KubeSchedulerConfiguration') fields.fault('kind', 'must be KubeSchedulerConfiguration')
  const percentage = fields.whole('percentageOfNodesToScore', 0, { min: 0, max: 100 })
  const { extenders, ignored } = extendersOf(fields)
  const connection = fields.map('clientConnection')
  const settings = {
    rateLimit: rateLimitOf(connection),
    profiles: profilesOf(fields, { percentage, ignored, gates, userPlugins: plugins.map(placeholderOf) }),
    extenders,
    backOff: backOffOf(fields),
    election: electionOf(fields.map('leaderElection'))
  }
  fields.fixed('parallelism', [16], 'this scheduler uses one thread: leave it out')
  fields.fixed('delayCacheUntilActive', [false], 'is not supported')
  fields.fixed('enableProfiling', [true], builtInMessage)
  fields.fixed('enableContentionProfiling', [true], builtInMessage)
  for (const [name, value] of Object.entries(connectionDefaults)) connection.fixed(name, [value], builtInMessage)
  connection.end()
  fields.end()
  return fields.faults.length === 0 ? { ok: true, settings } : { ok: false, errors: fields.faults }
}

const connectionDefaults = {
  kubeconfig: '',
  acceptContentTypes: '',
  contentType: 'application/vnd.kubernetes.protobuf'
}

/** Returns only what is set. As upstream, 0 selects the default, and a negative rate lifts the limit. */
function rateLimitOf(connection: ConfigReader): Partial<RateLimit> {
  const qps = connection.raw('qps') ?? 0
  const burst = connection.whole('burst', 0, { min: 0, max: 2 ** 31 - 1 })
  if (!Number.isFinite(qps)) connection.fault('qps', 'must be a number')
  return { ...(qps !== 0 && { qps: qps as number }), ...(burst !== 0 && { burst }) }
}

function profilesOf(fields: ConfigReader, defaults: Omit<ProfileDefaults, 'schedulerName'>): SchedulerProfile[] {
  const configured = fields.maps('profiles')
  if (configured.length === 0)
    return [profileOf(new ConfigReader({}), { schedulerName: defaultSchedulerName, ...defaults })]
  const names = new Set<string>()
  return configured.map(profile => {
    const name = profile.text('schedulerName') || (configured.length === 1 ? defaultSchedulerName : '')
    if (name === '') profile.fault('schedulerName', 'is missing')
    else if (names.has(name)) profile.fault('schedulerName', `${name} has a profile already`)
    names.add(name)
    return profileOf(profile, { schedulerName: name, ...defaults })
  })
}

function backOffOf(fields: ConfigReader): BackOffLimits {
  const base = fields.whole('podInitialBackoffSeconds', queueLimits.backOffBaseMs / 1000, { min: 1, max: secondsMax })
  const max = fields.whole('podMaxBackoffSeconds', queueLimits.backOffMaxMs / 1000, { min: 1, max: secondsMax })
  if (max < base) fields.fault('podMaxBackoffSeconds', 'must not be less than podInitialBackoffSeconds')
  return { backOffBaseMs: base * 1000, backOffMaxMs: max * 1000 }
}

function electionOf(fields: ConfigReader): ElectionSettings {
  fields.fixed('leaderElect', [true], 'schedulers always elect a leader here')
  fields.fixed('resourceLock', ['leases'], 'must be leases')
  fields.fixed('resourceNamespace', ['kube-system'], 'must be kube-system')
  const name = fields.text('resourceName')
  if (name !== '' && !leaseName.test(name))
    fields.fault('resourceName', 'must be the name of a Lease: small letters, digits, - and .')
  if (name === 'kube-controller-manager')
    fields.fault('resourceName', 'is the Lease of the controller manager: name another')
  const [leaseDurationMs, renewDeadlineMs, retryPeriodMs] = ['leaseDuration', 'renewDeadline', 'retryPeriod'].map(
    field => fields.duration(field)
  )
  const [lease, renew, retry] = [leaseDurationMs ?? 15_000, renewDeadlineMs ?? 10_000, retryPeriodMs ?? 2000]
  if (lease <= renew) fields.fault('leaseDuration', 'must be greater than renewDeadline')
  if (renew <= retry * 1.2) fields.fault('renewDeadline', 'must be greater than retryPeriod, by a fifth at least')
  fields.end()
  return {
    ...(name === '' ? {} : { name }),
    ...(leaseDurationMs === undefined ? {} : { leaseDurationMs }),
    ...(renewDeadlineMs === undefined ? {} : { renewDeadlineMs }),
    ...(retryPeriodMs === undefined ? {} : { retryPeriodMs })
  }
}

/**
 * Returns a placeholder with the position and weight of a user's plugin in a profile. It decides nothing, because the
 * plugin host runs the real plugin.
 */
const placeholderOf = ({ name, filters, scores, weight }: UserPlugin): Plugin => ({
  name,
  weight,
  isElsewhere: true,
  ...(filters && { filter: () => undefined }),
  ...(scores && { score: () => undefined })
})
