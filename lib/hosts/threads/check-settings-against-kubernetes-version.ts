// Checks the settings that only some Kubernetes versions accept. Flags are parsed before the version is known.

import { gatesOf } from '../../kubernetes/feature-gates/index.js'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'

const certificatesOf = (pem = ''): string[] => pem.replace(/\s/g, '').match(/(?<=BEGINCERTIFICATE-----)[^-]+/g) ?? []

/** Throws if a setting is invalid for the cluster's Kubernetes version. */
export function checkVersionedSettings(config: ClusterConfig, clientCaPem: string | undefined): void {
  const { audit, proxies } = config.settings
  if (
    audit?.policy.rules.some(({ resources }) => resources.some(({ group }) => group === '*')) &&
    !gatesOf(config).has('AuditGroupWildcard')
  )
    throw new Error('--audit-policy-file: the group "*" needs --kubernetes-version 1.36 or later')
  if (proxies?.allowedNames.length !== 0 || !gatesOf(config).has('DistinctProxyAuthority')) return
  if (certificatesOf(proxies.caPem).some(certificate => certificatesOf(clientCaPem).includes(certificate)))
    throw new Error(
      '--requestheader-client-ca-file and --client-ca-file contain overlapping certificates; ' +
        '--requestheader-allowed-names must be specified, or every client could impersonate any user'
    )
}
