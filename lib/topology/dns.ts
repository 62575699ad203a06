// Decides whether a cluster has a DNS server, where it listens and when it starts.

import { dnsAddress } from '../kubernetes/network/index.js'
import type { Ref } from '../runtime/actor/index.js'
import type { ClusterGround } from './ground.js'
import { hasNodes } from './nodes.js'
import type { ClusterShape } from './shape.js'

/** It has one if any pod can look up a name, on a built-in node or on one that may join. */
export const hasDns = (shape: ClusterShape, ground: ClusterGround): boolean =>
  ground.isAdvertised === true || (shape.runtime !== 'simulated' && hasNodes(shape, ground))

/** Real pods reach it without the fabric, so their lookups could not start it. */
export const dnsDemand = ({ runtime }: ClusterShape, { isAdvertised }: ClusterGround): { readonly onDemand?: true } =>
  runtime === 'runc' || isAdvertised === true ? {} : { onDemand: true }

export const dnsArgs = ({ serviceCidr, allowHostPorts }: ClusterShape, ground: ClusterGround, apiservers: readonly Ref<never>[]) => ({
  apiservers,
  ...(allowHostPorts.length > 0 && { hasHostAlias: true }),
  listen: { address: dnsAddress(ground, serviceCidr), port: 53 }
})

/** What API servers publish as the endpoint of `kube-dns`. */
export const nameServerOf = ({ serviceCidr, advertiseAddress }: ClusterShape, ground: ClusterGround) => ({
  address: dnsAddress(ground, serviceCidr),
  member: ground.member ?? 0,
  ...(advertiseAddress !== undefined && { advertised: advertiseAddress })
})
