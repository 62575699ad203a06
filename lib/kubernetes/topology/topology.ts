// Turns a cluster's configuration into a topology: which actors run on which machine, and in which order they start.
// Their addresses, threads, start policy and arguments come from the other files of this folder.
//
// Actors are named and never imported. The actor catalog checks at compile time that each accepts its arguments.

import type { AddressRangeSpec } from '../../io/sockets/index.js'
import type { ChildSpec } from '../../runtime/supervisor/index.js'
import { dnsActor } from '../names/index.js'
import { apiserversOf, dashboard, etcdStorage, storesOf, upTo } from './actor-addresses.js'
import { apiserverArgs } from './arguments/apiserver.js'
import { controllerManagerArgs, schedulerArgs } from './arguments/elected.js'
import { kubeletArgs, kubeProxyArgs, shimArgs, simulatedShimArgs } from './arguments/node.js'
import { dashboardArgs, fabricArgs } from './arguments/root.js'
import { type etcdArgs, storeArgs } from './arguments/store.js'
import type { ClusterConfig } from './cluster-config.js'
import { withCpus } from './cpus.js'
import { dnsArgs, hasDns } from './dns.js'
import { addressRangesOf, machineRangesOf } from './ip-addresses.js'
import { controlMachineName } from './machine-names.js'
import { withMetrics } from './metrics-ports.js'
import { type ClusterNode, hasPodNetwork, listNodes } from './nodes.js'
import { isCloudInstance } from './pools.js'
import { restartTimingOf } from './restart-timing.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'
import { countingRestarts, hasDnsOnDemand, hasRuntimeOnDemand, startingOnDemand } from './start-policy.js'
import {
  inMainThread,
  inOwnThread,
  mainThread,
  simulatedShimThread,
  threadGroupOf,
  withSharedThread
} from './threads.js'
import { timingOf } from './timing.js'
import { type AddedController, controllerMachine } from './user-controllers.js'

export type { ChildSpec }

export interface MachineSpec {
  readonly name: string
  /** This is present if, and only if, the machine is a node. */
  readonly pool?: string
  readonly zone?: string
  /** Whether the machine runs in a simulated cloud, which can terminate it. */
  readonly isCloudInstance?: true
  readonly children: readonly ChildSpec[]
}

export interface ClusterTopology {
  readonly machines: readonly MachineSpec[] // The machines are listed in the order in which they start.
  /** The cluster's address ranges, which must be known before anything listens or dials. */
  readonly addressRanges: readonly AddressRangeSpec[]
  /** The addresses of each machine that has some, as one range. */
  readonly machineRanges: Readonly<Record<string, string>>
}

/** The type of each actor's start arguments, by its name in the actor catalog. */
export interface ActorArgsByName {
  apiserver: ReturnType<typeof apiserverArgs>
  'controller-manager': ReturnType<typeof controllerManagerArgs>
  dashboard: ReturnType<typeof dashboardArgs>
  dns: ReturnType<typeof dnsArgs>
  etcd: ReturnType<typeof etcdArgs>
  fabric: ReturnType<typeof fabricArgs>
  'kube-proxy': ReturnType<typeof kubeProxyArgs>
  kubelet: ReturnType<typeof kubeletArgs>
  scheduler: ReturnType<typeof schedulerArgs>
  shim: ReturnType<typeof shimArgs>
  'simulated-shim': ReturnType<typeof simulatedShimArgs>
  store: ReturnType<typeof storeArgs>
}

export function buildTopology(config: ClusterConfig, environment: ClusterEnvironment): ClusterTopology {
  const controlMachineCount = Math.max(
    storesOf(config).length,
    config.apiservers,
    config.controllerManagers,
    config.schedulers
  )
  const nodes = listNodes(config, environment)
  const machines: MachineSpec[] = [
    ...upTo(controlMachineCount).map(index => ({
      name: controlMachineName(index, environment.member),
      children: withCpus(config, environment, controlPlaneActors(config, environment, index)).map(child =>
        withMetrics(config, environment, child)
      )
    })),
    ...nodes.map(node => ({
      name: node.name,
      pool: node.pool,
      ...(node.zone !== undefined && { zone: node.zone }),
      ...(isCloudInstance(config, node) && { isCloudInstance: true as const }),
      children: nodeActors(config, environment, node)
    })),
    ...(environment.controllers ?? []).map(controller => controllerMachineSpec(config, environment, controller))
  ]
  const place = (child: ChildSpec): ChildSpec => ({
    ...(environment.usesMainThread ? inMainThread(child) : child),
    restartTiming: restartTimingOf(config, child.actor)
  })
  const placed = machines.map(each => ({ ...each, children: each.children.map(place) }))
  return {
    machines: [...placed, { name: 'root', children: rootActors(config, environment, nodes) }],
    addressRanges: addressRangesOf(config, environment, nodes),
    machineRanges: machineRangesOf(config, environment, nodes)
  }
}

export const supervisorSpec = ({ name, children }: MachineSpec): ChildSpec => ({
  address: `root/${name}`,
  actor: 'supervisor',
  args: { children },
  thread: mainThread
})

function controlPlaneActors(config: ClusterConfig, environment: ClusterEnvironment, index: number): ChildSpec[] {
  const machine = controlMachineName(index, environment.member)
  const children: ChildSpec[] = []
  if (index < storesOf(config).length) {
    const args = storeArgs(config, environment)
    children.push(inOwnThread(`${machine}/store`, 'store', args))
    for (const { actor, args: actorArgs } of args.beside)
      children.push({ address: `${machine}/${actor}`, actor, args: actorArgs, thread: `${machine}/store` })
  }
  // Each API server has its own connection to a real etcd, so a fault in one does not affect the others.
  if (config.etcd !== undefined && index < config.apiservers)
    children.push(inOwnThread(etcdStorage(index, environment), 'etcd-storage', config.etcd))
  const addCounted = (actor: string, args: unknown) =>
    children.push(countingRestarts(inOwnThread(`${machine}/${actor}`, actor, args)))
  if (index < config.apiservers) addCounted('apiserver', apiserverArgs(config, environment, index))
  if (index < config.controllerManagers)
    addCounted('controller-manager', controllerManagerArgs(config, environment, index))
  if (index < config.schedulers) addCounted('scheduler', schedulerArgs(config, environment, index))
  const placed = config.threads === 'one' ? children.map(child => ({ ...child, thread: `${machine}/main` })) : children
  const plugins = index < config.schedulers ? config.schedulerPlugins : []
  const apiservers = apiserversOf(config, environment)
  // A scheduler plugin is user code that may hang, so it always gets its own thread.
  return [
    ...placed,
    ...plugins.map(({ url }, at) =>
      inOwnThread(`${machine}/scheduler-plugin-${at}`, `scheduler-plugin:${url}`, { apiservers })
    )
  ]
}

function nodeActors(config: ClusterConfig, environment: ClusterEnvironment, node: ClusterNode): ChildSpec[] {
  const machine = node.name
  const threadGroup = threadGroupOf(config, environment, node)
  const kubelet = withSharedThread(
    countingRestarts(inOwnThread(`${machine}/kubelet`, 'kubelet', kubeletArgs(config, environment, node))),
    threadGroup
  )
  const isOnDemand = hasRuntimeOnDemand(config)
  const runtimes = runtimeActors(config, environment, node).map(child => (isOnDemand ? startingOnDemand(child) : child))
  if (!hasPodNetwork(config, environment)) return [kubelet, ...runtimes]
  const kubeProxy = withSharedThread(
    inOwnThread(`${machine}/kube-proxy`, 'kube-proxy', kubeProxyArgs(config, environment, node)),
    threadGroup
  )
  return [kubelet, ...runtimes, kubeProxy]
}

/** A runtime only relays messages, so it shares the thread of its shim. A fault can still hit it alone. */
function runtimeActors(config: ClusterConfig, environment: ClusterEnvironment, node: ClusterNode): ChildSpec[] {
  const machine = node.name
  const isSimulated = config.runtime === 'simulated'
  const address = `${machine}/shim`
  const thread = isSimulated ? simulatedShimThread(environment, address) : address
  const runtime = { address: `${machine}/containers`, actor: 'containers', args: {}, thread }
  if (isSimulated) return [{ address, actor: 'simulated-shim', args: simulatedShimArgs(config, node), thread }, runtime]
  const runc = config.runtime === 'runc' ? [inOwnThread(`${machine}/runc`, 'runc', {})] : []
  return [inOwnThread(address, 'shim', shimArgs(config, node)), runtime, ...runc]
}

/** A controller gets its own machine, so that it can be cut off alone. */
function controllerMachineSpec(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  { name, url, watched }: AddedController
): MachineSpec {
  const args = { apiservers: apiserversOf(config, environment), watched, options: timingOf(config).controllers }
  const machine = controllerMachine(name)
  return {
    name: machine,
    children: [inOwnThread(`${machine}/reconciler`, `reconciler:${url}`, args)]
  }
}

/** Returns the actors of the root machine, which cannot fail: the network fabric, the DNS server and the dashboard. */
function rootActors(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  nodes: readonly ClusterNode[]
): ChildSpec[] {
  const { page } = environment
  const needsFabric = hasDns(config, environment) || (config.runtime !== 'simulated' && config.apiservers > 1)
  const children: ChildSpec[] = []
  if (needsFabric || page !== undefined)
    children.push(inOwnThread('root/fabric', 'fabric', fabricArgs(config, environment, nodes)))
  if (hasDns(config, environment)) {
    const dns = inOwnThread(dnsActor, 'dns', dnsArgs(config, environment, apiserversOf(config, environment)))
    children.push(hasDnsOnDemand(config, environment) ? startingOnDemand(dns) : dns)
  }
  if (page !== undefined)
    children.push(startingOnDemand(inOwnThread(dashboard, 'dashboard', dashboardArgs(config, environment, page))))
  return children
}
