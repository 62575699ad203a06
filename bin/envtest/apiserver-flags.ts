// Lists the kube-apiserver flags that the envtest stand-in accepts, and turns them into cluster options.

import * as path from 'node:path'
import { type ClusterOptions, versionInEnvironment } from '../../lib/hosts/threads/index.js'
import {
  defaultVersion,
  type GateConfig,
  parseBooleanSettings,
  parseVersion,
  resolveGates
} from '../../lib/kubernetes/feature-gates/index.js'
import { readOptionFile } from '../settings/read-option-file.js'
import { isServiceRange, serviceRangeDescription } from '../settings/service-ip-range.js'
import { settingFlags } from '../settings/shared-apiserver-flags.js'
import { type FlagKinds, lastValue, listValues, type ParsedFlags } from './flags.js'

export const apiserverFlagKinds: FlagKinds = {
  ...Object.fromEntries(
    Object.entries(settingFlags).map(([name, { value }]) => [name, value === undefined ? 'switch' : 'text'])
  ),
  'advertise-address': 'idle',
  'allow-privileged': 'idle switch',
  'bind-address': 'text',
  'cert-dir': 'text',
  'client-ca-file': 'text',
  'contention-profiling': 'idle switch',
  controllers: 'text',
  'default-watch-cache-size': 'idle',
  'delete-collection-workers': 'idle',
  'disable-admission-plugins': 'text',
  'enable-admission-plugins': 'text',
  'enable-logs-handler': 'idle switch',
  'enable-priority-and-fairness': 'idle switch',
  'endpoint-reconciler-type': 'idle',
  'etcd-compaction-interval': 'idle',
  'etcd-count-metric-poll-period': 'idle',
  'etcd-db-metric-poll-interval': 'idle',
  'etcd-healthcheck-timeout': 'idle',
  'etcd-prefix': 'text',
  'etcd-readycheck-timeout': 'idle',
  'etcd-servers': 'text',
  'event-ttl': 'idle',
  'feature-gates': 'text',
  'goaway-chance': 'idle',
  help: 'switch',
  'http2-max-streams-per-connection': 'idle',
  'insecure-port': 'text',
  'kubernetes-version': 'text',
  'lease-reuse-duration-seconds': 'idle',
  'livez-grace-period': 'idle',
  'log-flush-frequency': 'idle',
  'logging-format': 'idle',
  'max-mutating-requests-inflight': 'idle',
  'max-requests-inflight': 'idle',
  clock: 'switch',
  nodes: 'text',
  'permit-address-sharing': 'idle switch',
  'permit-port-sharing': 'idle switch',
  plain: 'switch',
  profiling: 'idle switch',
  'request-timeout': 'idle',
  'runtime-config': 'text',
  'secure-port': 'text',
  'service-account-issuer': 'text',
  'service-account-key-file': 'text',
  'service-account-signing-key-file': 'text',
  'service-cluster-ip-range': 'text',
  'shutdown-delay-duration': 'idle',
  'shutdown-send-retry-after': 'idle switch',
  'storage-backend': 'idle',
  'storage-initialization-timeout': 'idle',
  'storage-media-type': 'idle',
  'tls-cert-file': 'text',
  'tls-private-key-file': 'text',
  'token-auth-file': 'text',
  v: 'idle',
  vmodule: 'idle',
  'watch-cache': 'idle switch',
  'watch-cache-sizes': 'idle'
}

/**
 * These controllers run by default, because test suites do not imitate them by hand. Without nodes, the other
 * controllers are off by default, because tests expect their workloads to stay unchanged, and count service accounts.
 */
const controllersDefault = [
  'garbage-collector-controller',
  'namespace-controller',
  'serviceaccount-token-controller',
  'clusterrole-aggregation-controller'
]
const pluginsOptional = ['OwnerReferencesPermissionEnforcement']
/**
 * These admission plugins are off by default upstream, and not implemented here. All other plugins are on or have no
 * effect.
 */
const unsupportedPlugins = new Set([
  ...[
    'AlwaysDeny',
    'AlwaysPullImages',
    'DenyServiceExternalIPs',
    'EventRateLimit',
    'ExtendedResourceToleration',
    'ImagePolicyWebhook'
  ],
  ...['LimitPodHardAntiAffinityTopology', 'NamespaceAutoProvision', 'PodNodeSelector', 'PodTolerationRestriction']
])
const nodesMax = 100

/**
 * The caller adds the remaining options, such as the store's location, the token file, the feature gates and the API
 * server settings.
 */
export function clusterOptionsOf(
  flags: ParsedFlags,
  environment: Readonly<Record<string, string | undefined>>
): ClusterOptions {
  if ((lastValue(flags, 'insecure-port') ?? '0') !== '0')
    throw new Error('--insecure-port: the API is served over TLS only')
  const nodes = parseCount(
    lastValue(flags, 'nodes') ?? environment.KABUKI_NODES ?? '0',
    'nodes (KABUKI_NODES)',
    nodesMax
  )
  const requested = lastValue(flags, 'controllers') ?? environment.KABUKI_CONTROLLERS ?? ''
  const controllers = requested === 'all' ? ['*'] : requested.split(',').filter(name => name !== '')
  const isPlain = lastValue(flags, 'plain') === 'true'
  if (isPlain && (nodes > 0 || controllers.length > 0)) {
    throw new Error(
      '--plain runs no controllers and no nodes: unset KABUKI_CONTROLLERS and KABUKI_NODES, or remove --plain'
    )
  }
  const modes = listValues(flags, 'authorization-mode')
  const serviceCidr = lastValue(flags, 'service-cluster-ip-range') ?? '10.0.0.0/24'
  if (!isServiceRange(serviceCidr))
    throw new Error(`--service-cluster-ip-range: ${serviceCidr} is not ${serviceRangeDescription}`)
  const plugins = listValues(flags, 'enable-admission-plugins')
  const absent = plugins.find(name => unsupportedPlugins.has(name))
  if (absent !== undefined) throw new Error(`--enable-admission-plugins: ${absent} is not supported`)
  return {
    nodes,
    stores: 1,
    controllerManagers: isPlain ? 0 : 1,
    schedulers: nodes > 0 ? 1 : 0,
    controllers: controllers.length > 0 ? controllers : nodes > 0 ? ['*'] : controllersDefault,
    threads: nodes > 0 ? 'each' : 'one',
    apiHost: lastValue(flags, 'bind-address') ?? '127.0.0.1',
    port: parseCount(lastValue(flags, 'secure-port') ?? '6443', 'secure-port', 65_535),
    isPortFixed: true,
    serviceCidr,
    allowsAll: modes.length === 0 || modes.includes('AlwaysAllow'), // Upstream's default is AlwaysAllow.
    admissionPlugins: plugins.filter(name => pluginsOptional.includes(name)),
    disabledAdmissionPlugins: listValues(flags, 'disable-admission-plugins'),
    // With nodes, the cluster needs its own client credentials, because it issues the kubelets' certificates.
    credentials: { ...credentialsOf(flags), hasAdministrator: nodes > 0 }
  }
}

/** Settings without effect are reported and dropped, because test suites pass flags that they can do without. */
export function readFeatureGates(flags: ParsedFlags, warn: (text: string) => void): GateConfig {
  const requested = {
    kubernetesVersion: parseVersion(lastValue(flags, 'kubernetes-version') ?? versionInEnvironment() ?? defaultVersion),
    featureGates: parseBooleanSettings(listValues(flags, 'feature-gates').join()),
    runtimeConfig: parseBooleanSettings(listValues(flags, 'runtime-config').join(), 'true')
  }
  const { errors, ignored, effective } = resolveGates(requested)
  for (const reason of errors) throw new Error(reason)
  for (const reason of ignored) warn(reason)
  return effective
}

function credentialsOf(flags: ParsedFlags): NonNullable<ClusterOptions['credentials']> {
  const directory = lastValue(flags, 'cert-dir') ?? '/var/run/kubernetes'
  const certPem = readOptionFile(lastValue(flags, 'tls-cert-file') ?? path.join(directory, 'apiserver.crt'))
  const keyPem = readOptionFile(lastValue(flags, 'tls-private-key-file') ?? path.join(directory, 'apiserver.key'))
  const clientCaFile = lastValue(flags, 'client-ca-file')
  const signingKeyFile = lastValue(flags, 'service-account-signing-key-file')
  const issuers = [...new Set(flags.values.get('service-account-issuer'))]
  return {
    server: { certPem, keyPem },
    ...(clientCaFile === undefined ? {} : { clientCaPem: readOptionFile(clientCaFile) }),
    ...(signingKeyFile === undefined || issuers.length === 0
      ? {}
      : { tokens: { signingKeyPem: readOptionFile(signingKeyFile), issuers } })
  }
}

function parseCount(text: string, name: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text)
  throw new Error(`--${name}: ${JSON.stringify(text)} is not a number from 0 to ${max}`)
}
