// A real cluster, as its export shows it. This is plain data, and holds no Secret's value and no pod's variable.

import type { KubernetesVersion } from '../../kubernetes/feature-gates/index.js'
import type { NodeSpec } from '../../kubernetes/topology/index.js'
import type { ManifestObject } from '../manifests/index.js'

export interface ClusterExport {
  /** The nearest version to that of the kubelets. */
  readonly kubernetesVersion: KubernetesVersion
  /** The latest time that the objects show. */
  readonly takenAtMs: number
  /** The nodes that were Ready. The others have a Node object, but get no machine. */
  readonly nodes: readonly NodeSpec[]
  /** The objects that the cluster starts with, with their defaults and UIDs. They include the filled ones. */
  readonly objects: readonly ManifestObject[]
  /** The kinds that the input has, including those that are left out and those of empty lists. */
  readonly kinds: readonly string[]
  /** The objects that others refer to, but that the input lacks. They are rebuilt from what refers to them. */
  readonly filled: readonly ObjectName[]
  /** The objects of kinds that are not restored, such as webhook configurations and custom resources. */
  readonly leftOut: readonly ObjectName[]
  readonly podWebhooks: readonly PodWebhook[]
  /** If the input has the output of `kubectl top pods`, this says how much of it has matched. */
  readonly usageSummary?: string
}

/** A webhook that is left out, and that rejects new pods while its Service has no endpoint. */
export interface PodWebhook {
  readonly name: string
  readonly service: { readonly namespace: string; readonly name: string }
}

export interface ObjectName {
  readonly apiVersion: string
  readonly kind: string
  readonly namespace?: string | undefined
  readonly name: string
}
