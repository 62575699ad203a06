// Reads from NetworkPolicies whether a blocked call is the manifests' fault, or may depend on the user's cluster.

import type { NetworkPolicy, Pod } from '../../../../kubernetes/kinds/index.js'
import { matchesLabels, selectorOf } from '../../../../kubernetes/object/index.js'
import { portNumberOf } from './target-ports.js'

type Direction = 'Ingress' | 'Egress'
type Rule = NonNullable<NetworkPolicy['spec']['ingress']>[number] & NonNullable<NetworkPolicy['spec']['egress']>[number]
export type Peer = NonNullable<Rule['from']>[number]

/** A port of the called pod. Named ports need that pod. */
export interface CalledPort {
  readonly number: number
  readonly protocol: string
  readonly pod?: Pod
}

export const policiesFor = (
  { metadata }: Pod,
  direction: Direction,
  policies: readonly NetworkPolicy[]
): NetworkPolicy[] =>
  policies.filter(
    ({ metadata: { namespace }, spec }) =>
      namespace === metadata.namespace &&
      spec.policyTypes?.includes(direction) === true &&
      matchesLabels(selectorOf(spec.podSelector ?? {}), metadata.labels ?? {})
  )

function coversPort({ ports = [] }: Rule, called: CalledPort): boolean {
  if (ports.length === 0) return true
  return ports.some(({ port, endPort, protocol = 'TCP' }) => {
    if (protocol !== called.protocol) return false
    if (typeof port === 'string')
      return called.pod === undefined || portNumberOf(called.pod, port, protocol) === called.number
    return port === undefined || (called.number >= port && called.number <= (endPort ?? port))
  })
}

/** Returns the peers that these policies allow on the port. An empty peer stands for everyone. */
export const peersOn = (policies: readonly NetworkPolicy[], direction: Direction, port: CalledPort): Peer[] =>
  policies
    .flatMap(({ spec }): Rule[] => (direction === 'Ingress' ? spec.ingress : spec.egress) ?? [])
    .filter(rule => coversPort(rule, port))
    .map(rule => (direction === 'Ingress' ? rule.from : rule.to) ?? [])
    .flatMap(peers => (peers.length === 0 ? [{}] : peers))

export const isInOwnNamespace = ({ podSelector, namespaceSelector }: Peer): boolean =>
  podSelector !== undefined && namespaceSelector === undefined

/** kabuki knows neither the address ranges of the user's cluster, nor the labels of its namespaces. */
export function dependsOnCluster({ ipBlock, namespaceSelector }: Peer): boolean {
  const keys = [
    ...Object.keys(namespaceSelector?.matchLabels ?? {}),
    ...(namespaceSelector?.matchExpressions ?? []).map(({ key }) => key)
  ]
  return ipBlock !== undefined || keys.some(key => key !== 'kubernetes.io/metadata.name')
}
