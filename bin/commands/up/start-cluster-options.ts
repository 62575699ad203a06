// Parses the options of `startCluster` as flags of `kabuki up`, so that both validate alike and give the same errors.

import { fileURLToPath } from 'node:url'
import { Command } from 'commander'
import type { ClusterOptions } from '../../../lib/hosts/threads/index.js'
import { gatesOf } from '../../../lib/kubernetes/feature-gates/index.js'
import { ConfigReader, parseQuantity } from '../../../lib/kubernetes/object/index.js'
import { type ClusterConfig, defaultClusterConfig, readPools } from '../../../lib/kubernetes/topology/index.js'
import { getOwn } from '../../../lib/runtime/std/index.js'
import type { StartOptions } from '../../../lib/testing/index.js'
import { flagOfOption } from '../../arguments.js'
import { formatUsageError } from '../../output.js'
import { addOptions } from './command-options.js'
import { requireNoConflict } from './export-option.js'
import { clusterOptionsOf, type UpOptions } from './flags-to-cluster-options.js'

/** These options have no flag, because they are data or only for tests. They are passed through. */
const passThroughOptions = [
  'historyMs',
  'podDelayMs',
  'nodeCapacity',
  'pools',
  'threads',
  'loopbackPods',
  'allowsAll',
  'disabledAdmissionPlugins',
  'settings',
  'listedTokens',
  'etcd',
  'schedulerConfiguration',
  'schedulerPlugins'
] as const satisfies readonly (keyof StartOptions)[]

const flagOf: Readonly<Record<string, string>> = {
  nodeGraceMs: 'node-grace',
  heartbeatIntervalMs: 'heartbeat-interval',
  electionTimeoutMs: 'election-timeout',
  podManifests: 'pod-manifest-path',
  manifestUrlHeaders: 'manifest-url-header',
  kubeletRoot: 'kubelet-root-dir',
  leaderElectLeaseDurationMs: 'leader-elect-lease-duration',
  leaderElectRenewDeadlineMs: 'leader-elect-renew-deadline',
  serviceCidr: 'service-cluster-ip-range',
  admissionPlugins: 'enable-admission-plugins'
}

/** The flags of these options need a unit. */
const durationOptions = ['nodeGraceMs', 'leaderElectLeaseDurationMs', 'leaderElectRenewDeadlineMs']

const commandOnlyFlags = ['detach', 'output', 'ephemeral']

export async function readStartOptions({
  flags = [],
  images = [],
  mounts = [],
  from = [],
  ...options
}: StartOptions): Promise<ClusterOptions> {
  if (!Array.isArray(mounts) || mounts.some(mount => typeof mount !== 'string'))
    throw new Error("mounts must be an array of strings, such as ['./src:/src:ro']")
  const passedThrough = Object.fromEntries(
    passThroughOptions.flatMap(name => (options[name] === undefined ? [] : [[name, options[name]]]))
  )
  const flagOptions = Object.entries(options).filter(([name]) => !Object.hasOwn(passedThrough, name))
  const args = [
    ...flagOptions.flatMap(([name, value]) => toArgs(name, value)),
    ...images.flatMap(image => ('command' in image ? [] : imageArg(image))),
    ...mounts.map(mount => `--mount=${mount}`),
    ...[from].flat().map(source => `--from=${source}`),
    ...flags
  ]
  const { podDelayMs = 0 } = options
  if (!(Number.isFinite(podDelayMs) && podDelayMs >= 0))
    throw new Error(`podDelayMs must be a number of milliseconds, not ${podDelayMs}`)
  for (const [name, amount] of Object.entries(options.nodeCapacity ?? {}))
    if (typeof amount !== 'string' || amount.startsWith('-') || !parseQuantity(amount).ok)
      throw new Error(`nodeCapacity.${name} must be a quantity in quotes, such as '4' or '8Gi'`)
  const pools = options.pools === undefined ? {} : { pools: parsePools(options.pools, args) }
  const parsed = await clusterOptionsOf(parse(args))
  if (options.schedulerConfiguration !== undefined) await validateSchedulerConfig(options, parsed)
  if (
    parsed.schedulers === 0 &&
    (options.schedulerConfiguration !== undefined || (options.schedulerPlugins ?? []).length > 0)
  )
    throw new Error(
      'schedulerConfiguration and schedulerPlugins configure the scheduler, which schedulers: 0 turns off'
    )
  const combined = { ...parsed, ...passedThrough, ...pools }
  if (parsed.export !== undefined) await requireNoConflict(combined)
  return combined
}

function parsePools(pools: unknown, args: readonly string[]): ClusterConfig['pools'] {
  if (args.some(arg => /^--(nodes|pool)(=|$)/.test(arg)))
    throw new Error('pools describes all nodes: remove nodes and --pool, and give each pool its nodes')
  const fields = new ConfigReader(pools, 'pools')
  const parsed = readPools(fields)
  if (fields.faults.length > 0) throw new Error(fields.faults.join('\n'))
  return parsed
}

async function validateSchedulerConfig(
  { schedulerConfiguration, schedulerPlugins = [] }: StartOptions,
  cluster: ClusterOptions
): Promise<void> {
  const { parseSchedulerSettings } = await import('../../../lib/kubernetes/scheduler/index.js')
  const parsed = parseSchedulerSettings(schedulerConfiguration, schedulerPlugins, gatesOf(cluster))
  if (!parsed.ok) throw new Error(`schedulerConfiguration: ${parsed.errors.join('; ')}`)
}

function parse(args: readonly string[]): UpOptions {
  const command = new Command('startCluster').helpOption(false).exitOverride()
  command.configureOutput({ writeErr: () => undefined })
  addOptions(command)
  for (const [name, value] of Object.entries({ timing: 'quick', nodes: 1, stores: 1, pagePort: undefined }))
    command.setOptionValueWithSource(name, value, 'default')
  try {
    command.parse(args, { from: 'user' })
  } catch (error) {
    throw new Error(formatUsageError((error as Error).message.replace(/^error: /, '').replaceAll('\n', ' ')))
  }
  const other = commandOnlyFlags.find(name => command.getOptionValueSource(name) === 'cli')
  if (other !== undefined) throw new Error(`--${other} only applies to the kabuki command, not to startCluster`)
  return { ...command.opts<UpOptions>(), ephemeral: command.getOptionValueSource('dataDir') === 'default' }
}

const flagNameOf = (option: string): string => flagOfOption(getOwn(flagOf, option) ?? option)

/** Returns the one of `flags` that overrides this option, if there is one. */
export function findOverridingFlag(option: string, flags: readonly string[]): string | undefined {
  const name = flagNameOf(option)
  const spellings = [name, name.replace('--', '--no-')]
  return flags.find(flag => spellings.includes(String(flag).split('=')[0] as string))
}

function toArgs(name: string, value: unknown): readonly string[] {
  const flag = flagNameOf(name)
  // A default of 0, false or '' needs no flag.
  const isDefault = !value && value === defaultClusterConfig[name as keyof ClusterConfig]
  if (value === undefined || isDefault) return []
  if (value === true) return [flag]
  if (durationOptions.includes(name)) return [`${flag}=${value}ms`]
  if (typeof value !== 'object' || value === null) return [`${flag}=${value}`]
  const items = Array.isArray(value) ? value : Object.entries(value).map(([key, isOn]) => `${key}=${isOn}`)
  return items.length === 0 && name !== 'controllers' ? [] : [`${flag}=${items.join(',')}`]
}

const imageArg = ({ name, url }: { readonly name: string; readonly url: string }): string =>
  `--image=${name}=${url.startsWith('file:') ? fileURLToPath(url) : url}`
