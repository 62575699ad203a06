// Decides whether a cluster has a DNS server, where it listens and when it starts.

import { dnsAddress } from '../kubernetes/network/index.js'
import type { Ref } from '../runtime/actor/index.js'
import type { ClusterGround } from './ground.js'
import { hasNodes } from './nodes.js'
import type { ClusterShape } from './shape.js'

/** A cluster has a DNS server if any pod can look up a name, whether on a built-in node or on a node that may join later. */
export const hasDns = (shape: ClusterShape, ground: ClusterGround): boolean =>
  ground.isAdvertised === true || (shape.runtime !== 'simulated' && hasNodes(shape, ground))

/**
 * The DNS server starts on demand unless there can be real pods. Their lookups bypass the fabric, and so could not
 * trigger its start.
 */
export const dnsDemand = ({ runtime }: ClusterShape, { isAdvertised }: ClusterGround): { readonly onDemand?: true } =>
  runtime === 'runc' || isAdvertised === true ? {} : { onDemand: true }

export const dnsArgs = ({ serviceCidr, allowHostPorts }: ClusterShape, ground: ClusterGround, apiservers: readonly Ref<never>[]) => ({
  apiservers,
  ...(allowHostPorts.length > 0 && { hasHostAlias: true }),
  listen: { address: dnsAddress(ground, serviceCidr), port: 53 }
})

/** Returns the address that API servers publish as the endpoint of `kube-dns`. */
export const nameServerOf = ({ serviceCidr, advertiseAddress }: ClusterShape, ground: ClusterGround) => ({
  address: dnsAddress(ground, serviceCidr),
  member: ground.member ?? 0,
  ...(advertiseAddress !== undefined && { advertised: advertiseAddress })
})
