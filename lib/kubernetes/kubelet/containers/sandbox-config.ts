// Pure functions that build the sandbox configuration, which all containers of a pod share, from the pod's spec.

import { resolvConf } from '../../container-environment/index.js'
import type { Pod } from '../../kinds/index.js'
import { withSecondaryAddress } from '../../network/index.js'
import type { PodIdentity, RuntimeEvent, SandboxConfig } from '../container-runtime-interface.js'
import { containersOf } from '../container-state-snapshot.js'
import type { KubeletNodeConfig } from '../node/build-node-status-and-lease.js'
import { hostnameOf, hostsFile } from './hosts-file.js'

export function podIdentity(pod: Pod, ip: string, node: string): PodIdentity {
  const { namespace = '', name = '', uid = '' } = pod.metadata
  return { namespace, name, uid, node, ip, hostname: hostnameOf(pod, node) ?? '' }
}

export function sandboxConfig(pod: Pod, ip: string, facts: KubeletNodeConfig): SandboxConfig {
  const { spec } = pod
  const identity = podIdentity(pod, ip, facts.name)
  const addresses = withSecondaryAddress(ip, facts.secondaryPrefix)
  return {
    pod: identity,
    addresses,
    resolvConf: resolvConf(pod, facts.clusterDns, facts.nodeDns),
    hosts: hostsFile(pod, addresses, identity.hostname, facts.hasHostAlias),
    sysctls: spec.securityContext?.sysctls ?? [],
    portMappings: containersOf(pod)
      .flatMap(({ ports = [] }) => ports)
      .flatMap(({ containerPort, hostPort = 0, hostIP, protocol = 'TCP' }) =>
        hostPort === 0 ? [] : [{ protocol, containerPort, hostPort, ...(hostIP !== undefined && { hostIP }) }]
      ),
    hostNetwork: spec.hostNetwork === true,
    hostPid: spec.hostPID === true,
    hostIpc: spec.hostIPC === true,
    sharesProcesses: spec.shareProcessNamespace === true,
    hasOwnUsers: spec.hostUsers === false
  }
}

/** Returns a warning event for each kernel security setting of the pod that is not passed to any runtime. */
export function unenforcedSecurityWarnings(pod: Pod): readonly RuntimeEvent[] {
  const contexts = [pod.spec, ...containersOf(pod)].map(({ securityContext }) => securityContext ?? {})
  const fields = [
    ...(contexts.some(({ appArmorProfile }) => (appArmorProfile?.type ?? 'Unconfined') !== 'Unconfined')
      ? ['appArmorProfile']
      : []),
    ...(contexts.some(({ seLinuxOptions }) => Object.keys(seLinuxOptions ?? {}).length > 0) ? ['seLinuxOptions'] : [])
  ]
  return fields.map(field => ({
    type: 'Warning',
    reason: 'NotEnforced',
    message: `${field} is not enforced: kabuki sets no profiles or labels`
  }))
}
