// The addresses of the actors that other actors call.

import type { Ref } from '../../runtime/actor/index.js'
import { dnsActor } from '../names/index.js'
import type { ClusterConfig } from './cluster-config.js'
import { controlMachineName } from './machine-names.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'

export const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
export const etcdStorage = (index: number, { member }: ClusterEnvironment): string =>
  `${controlMachineName(index, member)}/etcd-storage`
/** The topology knows an actor's address but not its protocol, so this reference fits any protocol. */
export const refTo = (address: string) => address as Ref<never>

/** The supervisor of all machines' supervisors. */
export const clusterSupervisor = refTo('root/cluster')
export const dashboard = refTo('root/dashboard')
export const rootSupervisor = refTo('root/root')
export const dnsStart = { actor: refTo(dnsActor), supervisor: rootSupervisor }

export const storesOf = (config: ClusterConfig): string[] =>
  upTo(config.etcd === undefined ? config.stores : 0).map(index => `${controlMachineName(index, 0)}/store`)
export const apiserversOf = (config: ClusterConfig, environment: ClusterEnvironment): Ref<never>[] =>
  upTo(config.apiservers).map(index => refTo(`${controlMachineName(index, environment.member)}/apiserver`))

/** As in a kubeadm cluster, a component on a control machine prefers the API server of that machine. */
export function localApiserverFirst(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  index: number
): Ref<never>[] {
  const all = apiserversOf(config, environment)
  const first = index % all.length
  return [...all.slice(first), ...all.slice(0, first)]
}
