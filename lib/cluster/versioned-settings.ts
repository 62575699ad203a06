// Checks the settings that only some Kubernetes versions accept. Flags are parsed before the version is known.

import { gatesOf } from '../kubernetes/gates/index.js'
import type { ClusterShape } from '../topology/index.js'

const certificatesOf = (pem = ''): string[] => pem.replace(/\s/g, '').match(/(?<=BEGINCERTIFICATE-----)[^-]+/g) ?? []

/** Throws if a setting is invalid for the cluster's Kubernetes version. */
export function checkSettings(shape: ClusterShape, clientCaPem: string | undefined): void {
  const { audit, proxies } = shape.settings
  if (
    audit?.policy.rules.some(({ resources }) => resources.some(({ group }) => group === '*')) &&
    !gatesOf(shape).has('AuditGroupWildcard')
  )
    throw new Error('--audit-policy-file: the group "*" needs --kubernetes-version 1.36 or later')
  if (proxies?.allowedNames.length !== 0 || !gatesOf(shape).has('DistinctProxyAuthority')) return
  if (certificatesOf(proxies.caPem).some(one => certificatesOf(clientCaPem).includes(one)))
    throw new Error(
      '--requestheader-client-ca-file and --client-ca-file contain overlapping certificates; ' +
        '--requestheader-allowed-names must be specified, or every client could impersonate any user'
    )
}
