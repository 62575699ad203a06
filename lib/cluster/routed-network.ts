// Sets up the network namespace of a cluster with real containers. Other clusters never load this file.

import { KernelRules, loadRules, setUpNetwork, throwUnsupported } from '../containers/pod-network/node/index.js'
import {
  type AddressGround,
  balancerRange,
  hostAlias,
  machineRanges,
  routedRanges,
  serviceRanges,
  uplinkRange
} from '../kubernetes/network/index.js'
import { type ClusterShape, nodesMax, worker } from '../topology/index.js'
import { allowedPortRules } from './allowed-ports.js'

/** Throws an error with advice for the user if this host cannot set up the network. */
export async function openRoutedNetwork(ground: AddressGround, shape: ClusterShape): Promise<KernelRules> {
  const { serviceCidr: given, apiservers, allowHostPorts } = shape
  const ranges = [ground.routed?.pods ?? routedRanges.pods, balancerRange(ground), ...serviceRanges(ground, given)]
  if (allowHostPorts.length > 0) ranges.push(`${hostAlias.address}/32`)
  // The API also listens on the advertised address inside this namespace.
  if (shape.advertiseAddress !== undefined) ranges.push(`${shape.advertiseAddress}/32`)
  const isLoopback = (range: string): boolean => range.startsWith('127.')
  const rules = new KernelRules(serviceRanges(ground, given))
  const routes = setUpNetwork({
    routed: ranges.filter(range => !isLoopback(range)),
    loopback: ranges.filter(isLoopback),
    uplink: uplinkRange
  })
  const names = (count: number, nameOf: (index: number) => string): string[] => Array.from({ length: count }, (_, index) => nameOf(index))
  const controls = names(apiservers, index => `control-${index}`)
  await Promise.all([routes, rules.services.open().catch(throwUnsupported)])
  if (allowHostPorts.length > 0) await loadRules(allowedPortRules(allowHostPorts))
  const proxied = [
    '127.0.0.0/8',
    ...serviceRanges(ground, given),
    ...(shape.advertiseAddress === undefined ? [] : [shape.advertiseAddress])
  ]
  await rules.set({ proxied, machines: machineRanges(ground, controls, names(nodesMax.runc, worker)) })
  return rules
}
