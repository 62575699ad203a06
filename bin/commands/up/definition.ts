// The options of `kabuki up`, by what they are about. Those that upstream has, too, are called as there.

import { type Command, Option } from 'commander'
import { isInner } from '../../../lib/cluster/namespaces/index.js'
import {
  count,
  dataDir,
  duration,
  filePath,
  httpHeaders,
  httpUrl,
  kubernetesVersion,
  odd,
  output,
  proxyModes,
  scale,
  serviceRange,
  switches,
  timerMsMax,
  zones
} from '../../arguments.js'
import { auditFlags, authenticationFlags, authorizationFlags, encryptionFlags, type SettingFlag } from '../../settings/flags.js'
import { etcdServers } from './etcd-options.js'

const port = count(1, 65535)
const several = (text: string, before: readonly string[] = []): readonly string[] => [...before, text]

export function define(up: Command): void {
  up.argument('[program...]', 'after --: a program to run with KUBECONFIG set, such as your tests; the cluster ends with it')
  addOptions(up)
  up.action(async (program: string[], options, command) => {
    // A word too many is a mistake, not a program.
    if (program.length > 0 && !process.argv.includes('--')) throw new Error(`what is ${program[0]}? A program to run stands after --`)
    if (options.runtime === 'runc' && options.detach !== true && !isInner()) return (await import('./outer.js')).upOutside(program)
    const isKept = program.length === 0 || command.getOptionValueSource('dataDir') !== 'default'
    return (await import('./up.js')).up(isKept ? options : { ...options, ephemeral: true }, program)
  })
}

/** Alone, without what the command does. */
export function addOptions(up: Command): void {
  for (const group of [cluster, containers, components, store, access, apiserver, audit]) group(up)
}

function cluster(up: Command): void {
  up.option('--nodes <n>', 'how many nodes run pods', count(0, 5000), 3)
    .addOption(kubernetesVersion())
    .option('--zones <names>', 'run the nodes in a cloud with these zones, with commas between', zones)
    .option('--ephemeral', 'keep no data: they are in a temporary directory and go with the cluster')
    .addOption(dataDir())
    .option('--detach', 'start in the background and return when the cluster is ready')
    .option('--no-story', 'do not tell what comes of faults')
    .option('--port <port>', 'the port of the API; the next free one if it is taken', port, 6443)
    .option('--advertise-address <address>', 'serve the API to other machines too, at this IPv4 address of this one')
    .option('--page-port <port>', 'the port of the dashboard; the next free one if it is taken', port, 7400)
    .option('--time-scale <x>', 'how fast the cluster’s clock runs, up to 60 times real time', scale, 1)
    .option('--seed <n>', 'the seed of all choices that components make by chance', count(0, 2 ** 32 - 1))
    .addOption(output())
}

function containers(up: Command): void {
  up.optionsGroup('Containers:')
    .addOption(
      new Option('--unknown-images <how>', 'what an image does that kabuki has no stand-in for')
        .choices(['fail', 'simulate'])
        .default('fail')
    )
    .option(
      '--image <name=module>',
      'a JS module that runs as that image (trusted code), or a folder that is its files; may be given several times',
      several
    )
    .addOption(
      new Option('--runtime <name>', 'whether containers run stand-ins, their real images (Linux), or only simulate life')
        .choices(['stand-in', 'runc', 'simulated'])
        .default('stand-in')
    )
    .option('--kubelet-root-dir <directory>', 'where drivers of volumes (CSI) and devices find each kubelet: DIRECTORY/NODE', filePath)
    .option('--pod-manifest-path <directory>', 'static pods, which run on every node while their files are there', filePath)
    .option('--manifest-url <url>', 'static pods from a URL that answers with a Pod or a PodList; asked every 20 s', httpUrl)
    .option('--manifest-url-header <name:value>', 'headers for that URL, with commas between; may be given several times', httpHeaders)
}

function components(up: Command): void {
  up.optionsGroup('Components:')
    .option('--apiservers <n>', 'how many apiservers', count(1, 3), 1)
    .option('--controller-managers <n>', 'how many controller-managers, one of which leads; 0: you run one', count(0, 3), 1)
    .option('--controllers <names>', 'which controllers run, with commas between; * is all, -name leaves one out; default: *')
    .option('--schedulers <n>', 'how many schedulers, one of which leads; 0: you run one', count(0, 3), 1)
    .option('--scheduler-config <file>', 'a KubeSchedulerConfiguration: profiles, plugins, their weights and arguments', filePath)
    .option('--scheduler-plugin <module>', 'a JS module that has a say in where pods go: trusted code; may be given several times', several)
    .option('--node-grace <duration>', 'how long a node may be silent before it is NotReady; default: 50s', duration(timerMsMax, 1_000))
    .addOption(
      new Option('--node-threads <how>', 'whether the kubelets and kube-proxies of the first eight nodes have a thread each, or share one')
        .choices(['each', 'one'])
        .default('each')
    )
    .option(
      '--thread-memory-bytes <n>',
      'the memory budget of each thread; a small one lowers the store’s quota; default: enough for a full store',
      count(2 ** 29, 2 ** 43)
    )
    .addOption(
      new Option('--proxy-mode <mode>', 'how kube-proxies choose an endpoint').choices(Object.keys(proxyModes)).default('userspace')
    )
    .option(
      '--service-cluster-ip-range <range>',
      'where Services get their addresses, of IPv4, IPv6 or both; default: loopback addresses',
      serviceRange
    )
}

function store(up: Command): void {
  up.optionsGroup('Store:')
    .option('--stores <n>', 'how many members the store has: an odd number', odd, 3)
    .option(
      '--store-quota-bytes <n>',
      'how much the store may hold before it refuses to grow; default: 2 GiB, or what fits the memory',
      count(1 << 20, 2 ** 40)
    )
    .option('--etcd-port <port>', 'have the store’s members answer the etcd v3 API, on this port and those after it', port)
    .option('--etcd-insecure', 'answer it in plain text, to everybody on this machine')
    .addOption(
      new Option('--etcd-servers <urls>', 'a real etcd as the store: http(s)://host:port, with commas between')
        .argParser(etcdServers)
        .conflicts(['stores', 'etcdPort', 'etcdInsecure'])
    )
    .option('--etcd-prefix <prefix>', 'where in that etcd the cluster is kept', '/registry')
    .option('--etcd-cafile <file>', 'the authority that signed the certificates of that etcd; default: those of the system', filePath)
    .option('--etcd-certfile <file>', 'the certificate to show to that etcd', filePath)
    .option('--etcd-keyfile <file>', 'the key of that certificate', filePath)
    .option('--member-keys <file>', 'join the cluster in that etcd, with what `kabuki member keys` wrote; needed once', filePath)
  settings(up, encryptionFlags)
}

function access(up: Command): void {
  up.optionsGroup('Certificates and users:')
    .option('--tls-cert-file <file>', 'the certificate that the API shows; default: one that the cluster makes', filePath)
    .option('--tls-private-key-file <file>', 'the key of that certificate', filePath)
    .option('--client-ca-file <file>', 'an authority whose certificates say who a client is, besides the cluster’s own', filePath)
    .option('--token-auth-file <file>', 'users with tokens, in lines of token,user,uid,"group1,group2"', filePath)
  settings(up, { ...authenticationFlags, ...authorizationFlags })
}

function apiserver(up: Command): void {
  up.optionsGroup('What upstream has off by default:')
    .addOption(new Option('--enable-admission-plugins <name>', 'an admission plugin').choices(['OwnerReferencesPermissionEnforcement']))
    .option(
      '--feature-gates <gates>',
      'features, as ImageVolume=true,AllBeta=false; docs/reference/versions.md lists them',
      switches('ImageVolume')
    )
    .option(
      '--runtime-config <versions>',
      'API versions that are off by default, as admissionregistration.k8s.io/v1beta1=true',
      switches('api/beta', 'true')
    )
}

function audit(up: Command): void {
  settings(up.optionsGroup('Audit:'), auditFlags)
}

function settings(up: Command, flags: Readonly<Record<string, SettingFlag>>): void {
  for (const [name, { value, about, isRare = false }] of Object.entries(flags)) {
    const option = new Option(value === undefined ? `--${name}` : `--${name} <${value}>`, about)
    if (value === 'file') option.argParser(filePath)
    else if (value !== undefined) option.argParser(several)
    up.addOption(isRare ? option.hideHelp() : option)
  }
}
