// Lists the kube-apiserver flags that the envtest stand-in accepts, and turns them into cluster options.

import * as path from 'node:path'
import { type ClusterOptions, versionInEnvironment } from '../../lib/cluster/index.js'
import { decideGates, defaultVersion, type GateChoice, parseVersion, switchesOf } from '../../lib/kubernetes/gates/index.js'
import { textOf } from '../settings/file-text.js'
import { settingFlags } from '../settings/flags.js'
import { isServiceRange, rangeForm } from '../settings/service-range.js'
import { type FlagForms, type Flags, last, listed } from './flags.js'

export const apiserverForms: FlagForms = {
  ...Object.fromEntries(Object.entries(settingFlags).map(([name, { value }]) => [name, value === undefined ? 'switch' : 'text'])),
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
 * These controllers run by default, because test suites do not do their work by hand. The others stay off, because
 * tests expect their workloads to stay unchanged, and count service accounts.
 */
const controllersDefault = [
  'garbage-collector-controller',
  'namespace-controller',
  'serviceaccount-token-controller',
  'clusterrole-aggregation-controller'
]
const pluginsOptional = ['OwnerReferencesPermissionEnforcement']
/** These admission plugins are off by default upstream, and not implemented here. All other plugins are on or have no effect. */
const pluginsAbsent = new Set([
  ...['AlwaysDeny', 'AlwaysPullImages', 'DenyServiceExternalIPs', 'EventRateLimit', 'ExtendedResourceToleration', 'ImagePolicyWebhook'],
  ...['LimitPodHardAntiAffinityTopology', 'NamespaceAutoProvision', 'PodNodeSelector', 'PodTolerationRestriction']
])
const nodesMax = 100

/** Covers everything except the store's location and the token file. */
export function clusterOptionsOf(flags: Flags, environment: Readonly<Record<string, string | undefined>>): ClusterOptions {
  if ((last(flags, 'insecure-port') ?? '0') !== '0') throw new Error('--insecure-port: the API is served over TLS only')
  const nodes = countOf(last(flags, 'nodes') ?? environment.KABUKI_NODES ?? '0', 'nodes (KABUKI_NODES)', nodesMax)
  const asked = last(flags, 'controllers') ?? environment.KABUKI_CONTROLLERS ?? ''
  const controllers = asked === 'all' ? ['*'] : asked.split(',').filter(name => name !== '')
  const isPlain = last(flags, 'plain') === 'true'
  if (isPlain && (nodes > 0 || controllers.length > 0)) {
    throw new Error('--plain runs no controllers and no nodes: unset KABUKI_CONTROLLERS and KABUKI_NODES, or remove --plain')
  }
  const modes = listed(flags, 'authorization-mode')
  const serviceCidr = last(flags, 'service-cluster-ip-range') ?? '10.0.0.0/24'
  if (!isServiceRange(serviceCidr)) throw new Error(`--service-cluster-ip-range: ${serviceCidr} is not ${rangeForm}`)
  const plugins = listed(flags, 'enable-admission-plugins')
  const absent = plugins.find(name => pluginsAbsent.has(name))
  if (absent !== undefined) throw new Error(`--enable-admission-plugins: ${absent} is not supported`)
  return {
    nodes,
    stores: 1,
    controllerManagers: isPlain ? 0 : 1,
    schedulers: nodes > 0 ? 1 : 0,
    controllers: controllers.length > 0 ? controllers : nodes > 0 ? ['*'] : controllersDefault,
    threads: nodes > 0 ? 'each' : 'one',
    apiHost: last(flags, 'bind-address') ?? '127.0.0.1',
    port: countOf(last(flags, 'secure-port') ?? '6443', 'secure-port', 65_535),
    isPortFixed: true,
    serviceCidr,
    allowsAll: modes.length === 0 || modes.includes('AlwaysAllow'), // Upstream's default is AlwaysAllow.
    admissionPlugins: plugins.filter(name => pluginsOptional.includes(name)),
    disabledAdmissionPlugins: listed(flags, 'disable-admission-plugins'),
    // With nodes, the cluster needs its own client credentials, because it issues the kubelets' certificates.
    credentials: { ...credentialsOf(flags), hasAdministrator: nodes > 0 }
  }
}

/** Settings without effect are reported and dropped, because test suites pass flags that they can do without. */
export function gateChoiceOf(flags: Flags, say: (text: string) => void): GateChoice {
  const wanted = {
    kubernetesVersion: parseVersion(last(flags, 'kubernetes-version') ?? versionInEnvironment() ?? defaultVersion),
    featureGates: switchesOf(listed(flags, 'feature-gates').join()),
    runtimeConfig: switchesOf(listed(flags, 'runtime-config').join(), 'true')
  }
  const { refused, idle, effective } = decideGates(wanted)
  for (const why of refused) throw new Error(why)
  for (const why of idle) say(why)
  return effective
}

function credentialsOf(flags: Flags): NonNullable<ClusterOptions['credentials']> {
  const directory = last(flags, 'cert-dir') ?? '/var/run/kubernetes'
  const certPem = textOf(last(flags, 'tls-cert-file') ?? path.join(directory, 'apiserver.crt'))
  const keyPem = textOf(last(flags, 'tls-private-key-file') ?? path.join(directory, 'apiserver.key'))
  const clientCaFile = last(flags, 'client-ca-file')
  const signingKeyFile = last(flags, 'service-account-signing-key-file')
  const issuers = [...new Set(flags.values.get('service-account-issuer'))]
  return {
    server: { certPem, keyPem },
    ...(clientCaFile === undefined ? {} : { clientCaPem: textOf(clientCaFile) }),
    ...(signingKeyFile === undefined || issuers.length === 0 ? {} : { tokens: { signingKeyPem: textOf(signingKeyFile), issuers } })
  }
}

function countOf(text: string, name: string, most: number): number {
  if (/^\d+$/.test(text) && Number(text) <= most) return Number(text)
  throw new Error(`--${name}: ${JSON.stringify(text)} is not a number from 0 to ${most}`)
}
