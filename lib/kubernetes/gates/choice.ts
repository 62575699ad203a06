// GateChoice: the version that somebody wants, and what on or off, as `--feature-gates` and `--runtime-config` of kube-apiserver take it.
//
// It is apart from the tables of gates, which the playground loads only with its cluster.

import { defaultVersion, type KubernetesVersion } from './versions.js'

/** Feature gate settings, such as `{ ImageVolume: true }`. */
export type Switches = Readonly<Record<string, boolean>>

export interface GateChoice {
  readonly kubernetesVersion?: KubernetesVersion
  readonly featureGates?: Switches
  /** `{ 'admissionregistration.k8s.io/v1beta1': true }`, `{ 'api/beta': true }` */
  readonly runtimeConfig?: Switches
}

/** Returns only what decides the gates, with its defaults. */
export const choiceOf = ({
  kubernetesVersion = defaultVersion,
  featureGates = {},
  runtimeConfig = {}
}: GateChoice): Required<GateChoice> => ({
  kubernetesVersion,
  featureGates,
  runtimeConfig
})
