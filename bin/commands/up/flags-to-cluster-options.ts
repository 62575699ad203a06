// Turns the options of `kabuki up` into cluster options. `startCluster` uses the same code.

import { existsSync } from 'node:fs'
import * as path from 'node:path'
import { cacheBytesMaxOf } from '../../../lib/containers/image-store/index.js'
import { type ClusterOptions, checkMounts, versionToStart } from '../../../lib/hosts/threads/index.js'
import type { BooleanSettings, KubernetesVersion } from '../../../lib/kubernetes/feature-gates/index.js'
import { type GivenManagerFlags, pickManagerFlags } from '../../../lib/kubernetes/manager-flags/index.js'
import type { ProxyMode } from '../../../lib/kubernetes/proxy/index.js'
import { nodesMax, type TimingName } from '../../../lib/kubernetes/topology/index.js'
import { flagOfOption } from '../../arguments.js'
import { readApiserverSettings } from '../../settings/apiserver-security-settings.js'
import { settingFlags } from '../../settings/shared-apiserver-flags.js'
import { readTokenFile } from '../../settings/token-file.js'
import type { CommandOptions } from '../control-client.js'
import { type ApiOptions, readApiOptions } from './api-options.js'
import { type EtcdOptions, readEtcdOptions } from './etcd-options.js'
import { withExport } from './export-option.js'
import { parseModuleImages } from './parse-image-flag.js'

const standInNodesMax = nodesMax['stand-in']

export interface UpOptions extends CommandOptions, EtcdOptions, ApiOptions, GivenManagerFlags {
  readonly timing: TimingName
  readonly nodes: number
  readonly from?: readonly string[]
  readonly pool?: ClusterOptions['pools']
  readonly zones?: readonly string[]
  readonly stores: number
  readonly apiservers: number
  readonly enableAdmissionPlugins?: string
  readonly proxyMode: ProxyMode
  readonly defaultStorageClass?: 'standard' | 'faulty'
  readonly allowHostPorts?: readonly number[]
  readonly nodeThreads: 'each' | 'one'
  readonly controllerThreads: 'each' | 'one'
  readonly controllerManagers: number
  readonly schedulers: number
  readonly schedulerConfig?: string
  readonly schedulerPlugin?: readonly string[]
  readonly port: number
  readonly story?: boolean
  readonly pagePort: number | undefined
  readonly storeQuotaBytes?: number
  readonly preVote?: 'true' | 'false'
  readonly heartbeatInterval?: number
  readonly electionTimeout?: number
  readonly threadMemoryBytes?: number
  readonly etcdPort?: number
  readonly etcdInsecure?: boolean
  readonly metricsPort?: number
  readonly metered?: boolean
  readonly ephemeral?: boolean
  readonly seed?: number
  readonly timeScale: number
  readonly detach?: boolean
  readonly cpus?: number
  readonly nodeGrace?: number
  readonly leaderElectLeaseDuration?: number
  readonly leaderElectRenewDeadline?: number
  readonly runtime: 'stand-in' | 'runc' | 'simulated'
  readonly unknownImages: 'fail' | 'simulate'
  readonly image?: readonly string[]
  readonly mount?: readonly string[]
  readonly tokenAuthFile?: string
  readonly kubernetesVersion?: KubernetesVersion
  readonly featureGates?: BooleanSettings
  readonly runtimeConfig?: BooleanSettings
  readonly podManifestPath?: string
  readonly manifestUrl?: string
  readonly manifestUrlHeader?: readonly string[]
  readonly kubeletRootDir?: string
}

/** Reads every file that the options name, and throws on invalid input before anything starts. */
export async function clusterOptionsOf(options: UpOptions): Promise<ClusterOptions> {
  if (options.etcdInsecure === true && options.etcdPort === undefined)
    throw new Error('--etcd-insecure requires --etcd-port')
  if (options.podManifestPath !== undefined && !existsSync(options.podManifestPath))
    throw new Error(`${options.podManifestPath} does not exist: --pod-manifest-path takes a directory`)
  if (options.manifestUrlHeader !== undefined && options.manifestUrl === undefined)
    throw new Error('--manifest-url-header requires --manifest-url')
  if (options.runtime !== 'simulated' && options.nodes > standInNodesMax)
    throw new Error(
      `--nodes ${options.nodes}: at most ${standInNodesMax} nodes can run containers; for more, use --runtime simulated, which only simulates their status`
    )
  if (options.runtime === 'runc') cacheBytesMaxOf(process.env) // Reports a bad value before the first pull.
  rejectIneffectiveOptions(options)
  const images = await parseModuleImages(options.image ?? [])
  const listedTokens = readTokenFile(options.tokenAuthFile)
  const settings = await readApiserverSettings(flagsOf(options))
  const given = { ...basicOptionsOf(options), ...readApiOptions(options), images, listedTokens, settings }
  const provided = options.from === undefined ? given : await withExport(given, options.from)
  // The version decides which scheduler settings are valid.
  const clusterOptions = { ...provided, kubernetesVersion: versionToStart(provided) }
  return { ...clusterOptions, ...(await readSchedulerOptions(options, clusterOptions)) }
}

/** Reports a bad mount before another process is started or the data directory is created. */
export function checkMountOptions({ mount: mounts = [], runtime, dataDir }: UpOptions): void {
  checkMounts({ mounts, runtime }, dataDir)
}

function rejectIneffectiveOptions({
  schedulers,
  schedulerConfig,
  schedulerPlugin,
  controllerManagers,
  controllers,
  zones,
  ...others
}: UpOptions): void {
  const [managerFlag] = Object.keys(pickManagerFlags(others)).map(flagOfOption)
  const ineffective = [
    [schedulers === 0 && schedulerConfig, '--scheduler-config', '--schedulers'],
    [schedulers === 0 && schedulerPlugin, '--scheduler-plugin', '--schedulers'],
    [controllerManagers === 0 && controllers !== undefined, '--controllers', '--controller-managers'],
    [controllerManagers === 0 && managerFlag, managerFlag, '--controller-managers'],
    [controllerManagers === 0 && zones, '--zones', '--controller-managers']
  ].find(([isGiven]) => isGiven)
  if (ineffective !== undefined)
    throw new Error(
      `${ineffective[1]} configures a component that ${ineffective[2]} 0 turns off: remove one of the two options`
    )
}

function flagsOf(options: UpOptions): Readonly<Record<string, readonly string[]>> {
  const names = Object.keys(settingFlags)
  const values = options as unknown as Readonly<Record<string, string | boolean | readonly string[] | undefined>>
  const provided = names.map(
    name => [name, values[name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase())]] as const
  )
  return Object.fromEntries(
    provided.flatMap(([name, value]) => (value === undefined ? [] : [[name, [value].flat().map(String)]]))
  )
}

/** Loads the scheduler's code only if an option needs it. */
async function readSchedulerOptions(
  { schedulerConfig: file, schedulerPlugin: modules = [] }: UpOptions,
  clusterOptions: ClusterOptions
) {
  const plugins =
    modules.length === 0 ? [] : await (await import('./scheduler-plugins.js')).loadSchedulerPlugins(modules)
  const configuration =
    file === undefined
      ? undefined
      : (await import('./scheduler-config.js')).readSchedulerConfiguration(file, plugins, clusterOptions)
  return { schedulerPlugins: plugins, schedulerConfiguration: configuration }
}

const basicOptionsOf = (options: UpOptions): ClusterOptions => ({
  timing: options.timing,
  nodes: options.nodes,
  ...(options.pool === undefined ? {} : { pools: options.pool }),
  ...(options.zones === undefined ? {} : { zones: options.zones }),
  stores: options.stores,
  etcd: readEtcdOptions(options),
  ...(options.memberKeys === undefined ? {} : { memberKeys: options.memberKeys }),
  apiservers: options.apiservers,
  proxyMode: options.proxyMode,
  ...(options.allowHostPorts === undefined ? {} : { allowHostPorts: options.allowHostPorts }),
  nodeThreads: options.nodeThreads,
  controllerThreads: options.controllerThreads,
  ...(options.enableAdmissionPlugins === undefined ? {} : { admissionPlugins: [options.enableAdmissionPlugins] }),
  controllerManagers: options.controllerManagers,
  ...pickManagerFlags(options),
  schedulers: options.schedulers,
  port: options.port,
  ...(options.pagePort === undefined ? {} : { pagePort: options.pagePort }),
  timeScale: options.timeScale,
  ...(options.storeQuotaBytes === undefined ? {} : { storeQuotaBytes: options.storeQuotaBytes }),
  ...(options.preVote === undefined ? {} : { preVote: options.preVote === 'true' }),
  ...(options.heartbeatInterval === undefined ? {} : { heartbeatIntervalMs: options.heartbeatInterval }),
  ...(options.electionTimeout === undefined ? {} : { electionTimeoutMs: options.electionTimeout }),
  ...(options.threadMemoryBytes === undefined ? {} : { threadMemoryBytes: options.threadMemoryBytes }),
  ...(options.etcdPort === undefined
    ? {}
    : { etcdPort: options.etcdPort, etcdInsecure: options.etcdInsecure === true }),
  ...(options.metered === true && { isMetered: true }),
  ...(options.metricsPort === undefined ? {} : { metricsPort: options.metricsPort }),
  ...(options.kubernetesVersion === undefined ? {} : { kubernetesVersion: options.kubernetesVersion }),
  ...(options.featureGates === undefined ? {} : { featureGates: options.featureGates }),
  ...(options.runtimeConfig === undefined ? {} : { runtimeConfig: options.runtimeConfig }),
  runtime: options.runtime,
  unknownImages: options.unknownImages,
  ...(options.defaultStorageClass === undefined ? {} : { defaultStorageClass: options.defaultStorageClass }),
  ...(options.mount === undefined ? {} : { mounts: options.mount }),
  ...(options.podManifestPath === undefined ? {} : { podManifests: options.podManifestPath }),
  ...(options.manifestUrl === undefined
    ? {}
    : { manifestUrl: options.manifestUrl, manifestUrlHeaders: options.manifestUrlHeader ?? [] }),
  ...(options.kubeletRootDir === undefined ? {} : { kubeletRoot: path.resolve(options.kubeletRootDir) }),
  ...(options.cpus === undefined ? {} : { cpus: options.cpus }),
  ...(options.nodeGrace === undefined ? {} : { nodeGraceMs: options.nodeGrace }),
  ...(options.leaderElectLeaseDuration === undefined
    ? {}
    : { leaderElectLeaseDurationMs: options.leaderElectLeaseDuration }),
  ...(options.leaderElectRenewDeadline === undefined
    ? {}
    : { leaderElectRenewDeadlineMs: options.leaderElectRenewDeadline }),
  ...(options.ephemeral === true ? {} : { dataDir: options.dataDir }),
  ...(options.seed === undefined ? {} : { seed: options.seed })
})
