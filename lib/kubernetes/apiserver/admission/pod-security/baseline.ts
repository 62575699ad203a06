// Implements the checks of the Baseline Pod Security Standard, which prevent known privilege escalations
// (k8s.io/pod-security-admission/policy).

import { getOwn } from '../../../../runtime/std/index.js'
import type { Container, Pod, PodSpec } from '../../../kinds/index.js'
import {
  containersOf,
  findSetters,
  formatContainers,
  hasUserNamespace,
  joinQuoted,
  type PodSecurityCheck,
  pluralize,
  sorted,
  violation
} from './check.js'

const allowedCapabilities = new Set([
  ...[
    'AUDIT_WRITE',
    'CHOWN',
    'DAC_OVERRIDE',
    'FOWNER',
    'FSETID',
    'KILL',
    'MKNOD',
    'NET_BIND_SERVICE',
    'SETFCAP',
    'SETGID',
    'SETPCAP'
  ],
  ...['SETUID', 'SYS_CHROOT']
])

/** Maps each safe sysctl to the minor version since which it is allowed. */
const safeSysctls: Readonly<Record<string, number>> = {
  'kernel.shm_rmid_forced': 0,
  'net.ipv4.ip_local_port_range': 0,
  'net.ipv4.tcp_syncookies': 0,
  'net.ipv4.ping_group_range': 0,
  'net.ipv4.ip_unprivileged_port_start': 0,
  'net.ipv4.ip_local_reserved_ports': 27,
  'net.ipv4.tcp_keepalive_time': 29,
  'net.ipv4.tcp_fin_timeout': 29,
  'net.ipv4.tcp_keepalive_intvl': 29,
  'net.ipv4.tcp_keepalive_probes': 29,
  'net.ipv4.tcp_rmem': 32,
  'net.ipv4.tcp_wmem': 32,
  'net.ipv4.tcp_slow_start_after_idle': 37,
  'net.ipv4.tcp_notsent_lowat': 37
}

const seLinuxTypes = ['', 'container_t', 'container_init_t', 'container_kvm_t']
const profileTypes: readonly unknown[] = ['RuntimeDefault', 'Localhost']

export const baselineChecks: readonly PodSecurityCheck[] = [
  {
    id: 'appArmorProfile',
    check: ({ metadata, spec }) => {
      const values = new Set<string>()
      const isForbidden = (profile: { readonly type?: string } | undefined): boolean => {
        if (profile === undefined || profileTypes.includes(profile.type)) return false
        values.add(profile.type ?? '')
        return true
      }
      const setters = findSetters(spec, context => isForbidden(context.appArmorProfile))
      const annotations = Object.entries(metadata?.annotations ?? {})
        .filter(
          ([name, value]) =>
            name.startsWith('container.apparmor.security.beta.kubernetes.io/') && !isAllowedAppArmorProfile(value)
        )
        .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
        .sort()
      if (annotations.length > 0) setters.push(annotations.length === 1 ? 'annotation' : 'annotations')
      if (setters.length === 0) return undefined
      const all = [...sorted(values), ...annotations]
      const reason = all.length === 1 ? 'forbidden AppArmor profile' : 'forbidden AppArmor profiles'
      return violation(reason, `${setters.join(' and ')} must not set AppArmor profile type to ${joinQuoted(all)}`)
    }
  },
  {
    id: 'capabilities_baseline',
    check: ({ spec }) => {
      const forbidden = new Set<string>()
      const names = containersOf(spec).filter(({ securityContext }) => {
        const added = (securityContext?.capabilities?.add ?? []).filter(name => !allowedCapabilities.has(name))
        for (const name of added) forbidden.add(name)
        return added.length > 0
      })
      if (names.length === 0) return undefined
      const detail = `${formatContainers(names)} must not include ${joinQuoted(sorted(forbidden))} in securityContext.capabilities.add`
      return violation('non-default capabilities', detail)
    }
  },
  {
    id: 'hostNamespaces',
    check: ({ spec }) => {
      const shared = (['hostNetwork', 'hostPID', 'hostIPC'] as const).filter(name => spec[name] === true)
      return shared.length === 0
        ? undefined
        : violation('host namespaces', shared.map(name => `${name}=true`).join(', '))
    }
  },
  {
    id: 'hostPathVolumes',
    check: ({ spec }) => {
      const names = (spec.volumes ?? []).filter(({ hostPath }) => hostPath !== undefined).map(({ name }) => name)
      return names.length === 0
        ? undefined
        : violation('hostPath volumes', `${pluralize('volume', names)} ${joinQuoted(names)}`)
    }
  },
  {
    id: 'hostPorts',
    check: ({ spec }) => {
      const ports = new Set<string>()
      const names = containersOf(spec).filter(container => {
        const hostPorts = (container.ports ?? []).filter(({ hostPort }) => hostPort)
        for (const { hostPort } of hostPorts) ports.add(String(hostPort))
        return hostPorts.length > 0
      })
      if (names.length === 0) return undefined
      const verb = names.length === 1 ? 'uses' : 'use'
      return violation(
        'hostPort',
        `${formatContainers(names)} ${verb} ${pluralize('hostPort', [...ports])} ${sorted(ports).join(', ')}`
      )
    }
  },
  { id: 'hostProbesAndHostLifecycle', since: 34, check: ({ spec }) => checkHosts(spec) },
  {
    id: 'privileged',
    check: ({ spec }) => {
      const names = containersOf(spec).filter(({ securityContext }) => securityContext?.privileged === true)
      return names.length === 0
        ? undefined
        : violation('privileged', `${formatContainers(names)} must not set securityContext.privileged=true`)
    }
  },
  { id: 'procMount', check: ({ spec }, minor) => (hasUserNamespace(spec, minor) ? undefined : checkProcMount(spec)) },
  { id: 'seLinuxOptions', check: ({ spec }, minor) => checkSeLinux(spec, minor) },
  {
    id: 'seccompProfile_baseline',
    until: 19,
    check: ({ metadata, spec }) => {
      const keys = [
        'seccomp.security.alpha.kubernetes.io/pod',
        ...containersOf(spec).map(({ name }) => seccompPrefix + name)
      ]
      const forbidden = [...new Set(keys)].flatMap(key => {
        const value = getOwn(metadata?.annotations, key)
        return value === undefined || /^(runtime\/default$|docker\/default$|localhost\/)/.test(value)
          ? []
          : `${key}=${JSON.stringify(value)}`
      })
      return forbidden.length === 0
        ? undefined
        : violation('seccompProfile', `forbidden ${pluralize('annotation', forbidden)} ${forbidden.sort().join(', ')}`)
    }
  },
  {
    id: 'seccompProfile_baseline',
    since: 19,
    check: ({ spec }) => {
      const values = new Set<string>()
      const setters = findSetters(spec, ({ seccompProfile }) => {
        if (seccompProfile === undefined || profileTypes.includes(seccompProfile.type)) return false
        values.add(seccompProfile.type ?? '')
        return true
      })
      if (setters.length === 0) return undefined
      const detail = `${setters.join(' and ')} must not set securityContext.seccompProfile.type to ${joinQuoted(sorted(values))}`
      return violation('seccompProfile', detail)
    }
  },
  {
    id: 'sysctls',
    check: ({ spec }, minor) => {
      const names = (spec.securityContext?.sysctls ?? [])
        .map(({ name }) => name)
        .filter(name => !Object.hasOwn(safeSysctls, name) || (safeSysctls[name] ?? 0) > minor)
      return names.length === 0 ? undefined : violation('forbidden sysctls', names.join(', '))
    }
  },
  {
    id: 'windowsHostProcess',
    check: ({ spec }) => {
      const setters = findSetters(spec, ({ windowsOptions }) => windowsOptions?.hostProcess === true)
      if (setters.length === 0) return undefined
      return violation(
        'hostProcess',
        `${setters.join(' and ')} must not set securityContext.windowsOptions.hostProcess=true`
      )
    }
  }
]

const seccompPrefix = 'container.seccomp.security.alpha.kubernetes.io/'

const isAllowedAppArmorProfile = (profile: string): boolean =>
  profile === '' || profile === 'runtime/default' || profile.startsWith('localhost/')

export function checkProcMount(spec: PodSpec): ReturnType<PodSecurityCheck['check']> {
  const mounts = ({ securityContext }: Container): string => securityContext?.procMount ?? 'Default'
  const names = containersOf(spec).filter(container => mounts(container) !== 'Default')
  if (names.length === 0) return undefined
  return violation(
    'procMount',
    `${formatContainers(names)} must not set securityContext.procMount to ${joinQuoted(sorted(new Set(names.map(mounts))))}`
  )
}

function checkHosts(spec: Pod['spec']): ReturnType<PodSecurityCheck['check']> {
  const hosts = new Set<string>()
  const names = containersOf(spec).filter(({ livenessProbe, readinessProbe, startupProbe, lifecycle }) => {
    const handlers = [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop]
    const containerHosts = handlers
      .flatMap(handler => [handler?.httpGet?.host, handler?.tcpSocket?.host])
      .filter(host => host !== undefined && host !== '')
    for (const host of containerHosts) hosts.add(host as string)
    return containerHosts.length > 0
  })
  if (names.length === 0) return undefined
  const verb = names.length === 1 ? 'uses' : 'use'
  const ordered = names.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const detail = `${formatContainers(ordered)} ${verb} ${pluralize('probe or lifecycle host', [...hosts])} ${joinQuoted(sorted(hosts))}`
  return violation('probe or lifecycle host', detail)
}

interface SeLinuxOptions {
  readonly type?: string
  readonly user?: string
  readonly role?: string
}

function checkSeLinux(spec: PodSpec, minor: number): ReturnType<PodSecurityCheck['check']> {
  const types = new Set<string>()
  let [user, role] = [false, false]
  const setters = findSetters(spec, ({ seLinuxOptions: options }) => {
    if (options === undefined) return false
    const { type = '', user: ownUser, role: ownRole } = options as SeLinuxOptions
    const isAllowedType = seLinuxTypes.includes(type) || (type === 'container_engine_t' && minor >= 31)
    if (!isAllowedType) types.add(type)
    user ||= !!ownUser
    role ||= !!ownRole
    return !isAllowedType || !!ownUser || !!ownRole
  })
  if (setters.length === 0) return undefined
  const details = [
    ...(types.size === 0 ? [] : [`${pluralize('type', [...types])} ${joinQuoted(sorted(types))}`]),
    ...(user ? ['user may not be set'] : []),
    ...(role ? ['role may not be set'] : [])
  ]
  return violation(
    'seLinuxOptions',
    `${setters.join(' and ')} set forbidden securityContext.seLinuxOptions: ${details.join('; ')}`
  )
}
