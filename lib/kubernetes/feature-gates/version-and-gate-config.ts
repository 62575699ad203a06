// Defines the user's choice of Kubernetes version and the settings of kube-apiserver's `--feature-gates` and
// `--runtime-config` flags.
//
// This file is separate from the gate tables, which the playground loads only together with its cluster.

import { defaultVersion, type KubernetesVersion } from './supported-versions.js'

/** Feature gate settings, such as `{ ImageVolume: true }`. */
export type BooleanSettings = Readonly<Record<string, boolean>>

export interface GateConfig {
  readonly kubernetesVersion?: KubernetesVersion
  readonly featureGates?: BooleanSettings
  /** API version settings, such as `{ 'admissionregistration.k8s.io/v1beta1': true }` or `{ 'api/beta': true }`. */
  readonly runtimeConfig?: BooleanSettings
}

/** Returns only the fields that determine the gates, with defaults filled in. */
export const withGateDefaults = ({
  kubernetesVersion = defaultVersion,
  featureGates = {},
  runtimeConfig = {}
}: GateConfig): Required<GateConfig> => ({
  kubernetesVersion,
  featureGates,
  runtimeConfig
})
