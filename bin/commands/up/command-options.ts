// Defines the options of `kabuki up`, in groups. Options that upstream also has keep upstream's names.

import { type Command, Option } from 'commander'
import { isInnerProcess } from '../../../lib/hosts/threads/namespaces/index.js'
import { type ManagerFlag, managerFlags } from '../../../lib/kubernetes/manager-flags/index.js'
import {
  cpusRange,
  electionTimeoutRangeMs,
  heartbeatIntervalRangeMs,
  leaderElectionRangeMs,
  timingNames
} from '../../../lib/kubernetes/topology/index.js'
import {
  dataDirOption,
  decimalParser,
  durationParser,
  flagOfOption,
  integerParser,
  kubernetesVersionOption,
  outputOption,
  parseFilePath,
  parseHttpHeaders,
  parseHttpUrl,
  parseOddCount,
  parseServiceRange,
  parseTcpPorts,
  parseTimeScale,
  parseZones,
  proxyModeDescriptions,
  switchesParser,
  timerMsMax
} from '../../arguments.js'
import {
  auditFlags,
  authenticationFlags,
  authorizationFlags,
  encryptionFlags,
  type SettingFlag
} from '../../settings/shared-apiserver-flags.js'
import { etcdServers } from './etcd-options.js'
import { parsePoolFlag } from './parse-pool-flag.js'

const port = integerParser(1, 65535)
const collectValues = (text: string, before: readonly string[] = []): readonly string[] => [...before, text]

export function define(up: Command): void {
  up.argument(
    '[program...]',
    'a program to run with KUBECONFIG set, such as your tests, after --; the cluster stops when it exits'
  )
  addOptions(up)
  up.action(async (program: string[], options, command) => {
    // An argument that does not follow `--` is probably a typo, so we do not run it as a program.
    if (program.length > 0 && !process.argv.includes('--'))
      throw new Error(`unexpected argument ${program[0]}: to run a program, put it after --`)
    if (options.mount !== undefined) (await import('./flags-to-cluster-options.js')).checkMountOptions(options)
    if (options.runtime === 'runc' && options.detach !== true && !isInnerProcess())
      return (await import('./rerun-in-namespaces.js')).upInNamespaces(program)
    const isPersistent = program.length === 0 || command.getOptionValueSource('dataDir') !== 'default'
    return (await import('./up.js')).up(isPersistent ? options : { ...options, ephemeral: true }, program)
  })
}

/** Adds the options without the action, for `startCluster`. */
export function addOptions(up: Command): void {
  for (const group of [
    addClusterOptions,
    addContainerOptions,
    addComponentOptions,
    addManagerOptions,
    addStoreOptions,
    addAccessOptions,
    addFeatureOptions,
    addAuditOptions
  ])
    group(up)
}

function addClusterOptions(up: Command): void {
  up.option('--nodes <n>', 'number of worker nodes', integerParser(0, 5000), 3)
    .addOption(
      new Option(
        '--pool <name=n,…>',
        'a pool of nodes instead of --nodes, such as gpu=2,cpu=32,zone=a,zone=b; repeatable'
      )
        .argParser(parsePoolFlag)
        .conflicts('nodes')
    )
    .addOption(
      new Option('--from <export>', 'start as the cluster in this output of `kubectl get` was; repeatable')
        .argParser((path: string, paths: readonly string[] = []) => [...paths, path])
        .conflicts('nodes')
        .implies({ runtime: 'simulated' })
    )
    .addOption(kubernetesVersionOption())
    .option('--zones <names>', 'spread the nodes over these comma-separated zones of a simulated cloud', parseZones)
    .option('--ephemeral', 'use a temporary data directory that is deleted when the cluster stops')
    .addOption(dataDirOption())
    .option('--detach', 'start in the background and return when the cluster is ready')
    .option('--no-story', 'do not report the effects of faults')
    .option('--port <port>', 'the API port; if it is taken, the next free port is used', port, 6443)
    .option('--advertise-address <address>', 'also serve the API to other machines, at this local IPv4 address')
    .option('--page-port <port>', 'the dashboard port; if it is taken, the next free port is used', port, 7400)
    .option(
      '--metrics-port <port>',
      'serve the control plane’s metrics and health checks, on four ports per machine starting with this one',
      port
    )
    .addOption(new Option('--metered', 'measure the control plane for the `series` of an experiment').hideHelp())
    .addOption(
      new Option('--timing <name>', 'quick lifts Kubernetes’ rate limits, and shortens its timeouts and back-offs')
        .choices(timingNames)
        .default('kubernetes')
    )
    .option('--time-scale <x>', 'speed of the cluster’s clock, up to 60 times real time', parseTimeScale, 1)
    .option('--seed <n>', 'seed for the components’ random choices', integerParser(0, 2 ** 32 - 1))
    .addOption(outputOption())
}

function addContainerOptions(up: Command): void {
  up.optionsGroup('Containers:')
    .addOption(
      new Option('--unknown-images <how>', 'how to handle an image that has no built-in stand-in')
        .choices(['fail', 'simulate'])
        .default('fail')
    )
    .option(
      '--image <name=module>',
      'run a JS module (trusted code) as this image, or use a directory as the image’s files; repeatable',
      collectValues
    )
    .addOption(
      new Option(
        '--runtime <name>',
        'what containers run: built-in stand-ins, real images (Linux only), or nothing but a simulated status'
      )
        .choices(['stand-in', 'runc', 'simulated'])
        .default('stand-in')
    )
    .option(
      '--mount <host:node[:ro]>',
      'give every node a directory of this machine, for hostPath volumes; needs --runtime runc; repeatable',
      collectValues
    )
    .addOption(
      new Option(
        '--default-storage-class <name>',
        'the class of claims that name none; faulty volumes fail as disks do, and need --runtime runc'
      ).choices(['standard', 'faulty'])
    )
    .option(
      '--kubelet-root-dir <directory>',
      'where CSI and device drivers find each kubelet, as DIRECTORY/NODE',
      parseFilePath
    )
    .option(
      '--allow-host-ports <ports>',
      'let pods reach these comma-separated TCP ports of 127.0.0.1 as host.kabuki.internal; repeatable',
      parseTcpPorts
    )
    .option(
      '--pod-manifest-path <directory>',
      'a directory of static pod manifests to run on every node',
      parseFilePath
    )
    .option(
      '--manifest-url <url>',
      'a URL that returns static pods as a Pod or PodList; polled every 20 s',
      parseHttpUrl
    )
    .option(
      '--manifest-url-header <name:value>',
      'comma-separated headers to send to --manifest-url; repeatable',
      parseHttpHeaders
    )
}

function addComponentOptions(up: Command): void {
  up.optionsGroup('Components:')
    .option('--apiservers <n>', 'number of API servers', integerParser(1, 3), 1)
    .option(
      '--controller-managers <n>',
      'number of controller managers, with one leader; use 0 to run your own',
      integerParser(0, 3),
      1
    )
    .option(
      '--controllers <names>',
      'comma-separated controllers to run; * means all, and -name excludes one; default: *'
    )
    .addOption(
      new Option('--controller-threads <how>', 'whether the controllers have a thread each, or share their manager’s')
        .choices(['each', 'one'])
        .default('one')
    )
    .option('--schedulers <n>', 'number of schedulers, with one leader; use 0 to run your own', integerParser(0, 3), 1)
    .option(
      '--scheduler-config <file>',
      'a KubeSchedulerConfiguration with profiles, plugins, weights and arguments',
      parseFilePath
    )
    .option(
      '--scheduler-plugin <module>',
      'a JS module (trusted code) that filters or scores nodes; repeatable',
      collectValues
    )
    .option(
      '--leader-elect-lease-duration <duration>',
      'how long a controller manager or scheduler waits for a silent leader’s Lease; default: 15s',
      durationParser(leaderElectionRangeMs.max, leaderElectionRangeMs.min)
    )
    .option(
      '--leader-elect-renew-deadline <duration>',
      'how long their leader tries to renew its Lease before it exits; default: 10s',
      durationParser(leaderElectionRangeMs.max, leaderElectionRangeMs.min)
    )
    .option(
      '--cpus <cores>',
      'give each control plane machine this many simulated cores, on which work takes as long as in Kubernetes',
      decimalParser(cpusRange.min, cpusRange.max)
    )
    .option(
      '--node-grace <duration>',
      'how long until a silent node becomes NotReady; default: 50s',
      durationParser(timerMsMax, 1_000)
    )
    .addOption(
      new Option(
        '--node-threads <how>',
        'whether the kubelets and kube-proxies of the first eight nodes have a thread each, or share one'
      )
        .choices(['each', 'one'])
        .default('each')
    )
    .option(
      '--thread-memory-bytes <n>',
      'memory budget for each thread; a small budget lowers the store’s quota; default: enough for a full store',
      integerParser(2 ** 29, 2 ** 43)
    )
    .addOption(
      new Option('--proxy-mode <mode>', 'how kube-proxy chooses an endpoint')
        .choices(Object.keys(proxyModeDescriptions))
        .default('iptables')
    )
    .option(
      '--service-cluster-ip-range <range>',
      'the address range for Services: IPv4, IPv6 or both; default: loopback addresses',
      parseServiceRange
    )
}

function addManagerOptions(up: Command): void {
  up.optionsGroup('Controller manager:')
  for (const [name, flag] of Object.entries<ManagerFlag>(managerFlags)) {
    const parser = flag.isFractional ? decimalParser : integerParser
    up.option(`${flagOfOption(name)} <n>`, `${flag.description}; default: ${flag.default}`, parser(flag.min, flag.max))
  }
}

function addStoreOptions(up: Command): void {
  up.optionsGroup('Store:')
    .option('--stores <n>', 'number of store members; must be odd', parseOddCount, 3)
    .option(
      '--store-quota-bytes <n>',
      'size at which the store rejects writes that add data; default: 2 GiB, or as much as fits in memory',
      integerParser(1 << 20, 2 ** 40)
    )
    .addOption(
      new Option(
        '--pre-vote [boolean]',
        'whether a member asks if it could win before it starts an election; default: true'
      )
        .choices(['true', 'false'])
        .preset('true')
    )
    .option(
      '--heartbeat-interval <ms>',
      'time between the leader’s heartbeats; default: 100',
      integerParser(heartbeatIntervalRangeMs.min, heartbeatIntervalRangeMs.max)
    )
    .option(
      '--election-timeout <ms>',
      'how long a member waits for its leader before it starts an election; default: 1000, or 500 with --timing quick',
      integerParser(electionTimeoutRangeMs.min, electionTimeoutRangeMs.max)
    )
    .option(
      '--etcd-port <port>',
      'serve the etcd v3 API from the store’s members, on consecutive ports starting with this one',
      port
    )
    .option('--etcd-insecure', 'serve the etcd API without TLS, to every user of this machine')
    .addOption(
      new Option(
        '--etcd-servers <urls>',
        'use a real etcd as the store, given as comma-separated http(s)://host:port URLs'
      )
        .argParser(etcdServers)
        .conflicts(['stores', 'etcdPort', 'etcdInsecure', 'preVote', 'heartbeatInterval', 'electionTimeout'])
    )
    .option('--etcd-prefix <prefix>', 'the cluster’s key prefix in that etcd', '/registry')
    .option(
      '--etcd-cafile <file>',
      'the CA that signed that etcd’s certificates; default: the system’s CAs',
      parseFilePath
    )
    .option('--etcd-certfile <file>', 'the client certificate for that etcd', parseFilePath)
    .option('--etcd-keyfile <file>', 'the private key for --etcd-certfile', parseFilePath)
    .option(
      '--member-keys <file>',
      'join the cluster in that etcd with the file from `kabuki member keys`; needed once',
      parseFilePath
    )
  addSettingFlags(up, encryptionFlags)
}

function addAccessOptions(up: Command): void {
  up.optionsGroup('Certificates and users:')
    .option('--tls-cert-file <file>', 'the API’s serving certificate; default: generated by the cluster', parseFilePath)
    .option('--tls-private-key-file <file>', 'the private key for --tls-cert-file', parseFilePath)
    .option('--client-ca-file <file>', 'a CA for client certificates, in addition to the cluster’s own', parseFilePath)
    .option(
      '--token-auth-file <file>',
      'a file of static tokens, with lines of token,user,uid,"group1,group2"',
      parseFilePath
    )
  addSettingFlags(up, { ...authenticationFlags, ...authorizationFlags })
}

function addFeatureOptions(up: Command): void {
  up.optionsGroup('Optional Kubernetes features:')
    .addOption(
      new Option('--enable-admission-plugins <name>', 'enable this plugin').choices([
        'OwnerReferencesPermissionEnforcement'
      ])
    )
    .option(
      '--feature-gates <gates>',
      'set feature gates, such as ImageVolume=true,AllBeta=false; see docs/reference/versions.md',
      switchesParser('ImageVolume')
    )
    .option(
      '--runtime-config <versions>',
      'enable API versions that are off by default, such as admissionregistration.k8s.io/v1beta1=true',
      switchesParser('api/beta', 'true')
    )
}

function addAuditOptions(up: Command): void {
  addSettingFlags(up.optionsGroup('Audit:'), auditFlags)
}

function addSettingFlags(up: Command, flags: Readonly<Record<string, SettingFlag>>): void {
  for (const [name, { value, description, isHidden = false }] of Object.entries(flags)) {
    const option = new Option(value === undefined ? `--${name}` : `--${name} <${value}>`, description)
    if (value === 'file') option.argParser(parseFilePath)
    else if (value !== undefined) option.argParser(collectValues)
    up.addOption(isHidden ? option.hideHelp() : option)
  }
}
