// Implements the checks of the Restricted Pod Security Standard, which follows hardening best practices
// (k8s.io/pod-security-admission/policy).

import type { PodSpec } from '../../../kinds/index.js'
import { checkProcMount } from './baseline.js'
import {
  containersOf,
  findSetters,
  formatContainers,
  hasUserNamespace,
  joinQuoted,
  type PodSecurityCheck,
  type PodSecurityViolation,
  pluralize,
  sorted,
  violation
} from './check.js'

const allowedVolumeTypes = [
  ...[
    'configMap',
    'csi',
    'downwardAPI',
    'emptyDir',
    'ephemeral',
    'image',
    'persistentVolumeClaim',
    'projected',
    'secret'
  ]
]
const profileTypes: readonly unknown[] = ['RuntimeDefault', 'Localhost']

/** Since 1.25, Windows pods are exempt from the Linux-only checks. */
const isWindows = ({ os }: PodSpec, minor: number): boolean => minor >= 25 && os?.name === 'windows'

export const restrictedChecks: readonly PodSecurityCheck[] = [
  {
    id: 'allowPrivilegeEscalation',
    since: 8,
    check: ({ spec }, minor) => {
      if (isWindows(spec, minor)) return undefined
      const names = containersOf(spec).filter(
        ({ securityContext }) => securityContext?.allowPrivilegeEscalation !== false
      )
      if (names.length === 0) return undefined
      return violation(
        'allowPrivilegeEscalation != false',
        `${formatContainers(names)} must set securityContext.allowPrivilegeEscalation=false`
      )
    }
  },
  {
    id: 'capabilities_restricted',
    since: 22,
    replaces: ['capabilities_baseline'],
    check: ({ spec }, minor) => (isWindows(spec, minor) ? undefined : checkCapabilities(spec))
  },
  { id: 'procMount_restricted', since: 35, replaces: ['procMount'], check: ({ spec }) => checkProcMount(spec) },
  {
    id: 'restrictedVolumes',
    replaces: ['hostPathVolumes'],
    check: ({ spec }) => {
      const types = new Set<string>()
      const names = (spec.volumes ?? []).flatMap(({ name, ...volume }) => {
        const sources = Object.keys(volume)
        if (sources.some(source => allowedVolumeTypes.includes(source))) return []
        types.add(sources[0] ?? 'unknown')
        return [name]
      })
      if (names.length === 0) return undefined
      const verb = names.length === 1 ? 'uses' : 'use'
      const typeList = `${pluralize('restricted volume type', [...types])} ${joinQuoted(sorted(types))}`
      return violation(
        'restricted volume types',
        `${pluralize('volume', names)} ${joinQuoted(names)} ${verb} ${typeList}`
      )
    }
  },
  { id: 'runAsNonRoot', check: ({ spec }, minor) => (hasUserNamespace(spec, minor) ? undefined : checkNonRoot(spec)) },
  {
    id: 'runAsUser',
    since: 23,
    check: ({ spec }, minor) => {
      if (hasUserNamespace(spec, minor)) return undefined
      const setters = findSetters(spec, ({ runAsUser }) => runAsUser === 0)
      return setters.length === 0
        ? undefined
        : violation('runAsUser=0', `${setters.join(' and ')} must not set runAsUser=0`)
    }
  },
  {
    id: 'seccompProfile_restricted',
    since: 19,
    replaces: ['seccompProfile_baseline'],
    check: ({ spec }, minor) => (isWindows(spec, minor) ? undefined : checkSeccomp(spec))
  }
]

function checkCapabilities(spec: PodSpec): PodSecurityViolation | undefined {
  const all = containersOf(spec)
  const notDroppingAll = all.filter(({ securityContext }) => !securityContext?.capabilities?.drop?.includes('ALL'))
  const forbidden = new Set<string>()
  const adding = all.filter(({ securityContext }) => {
    const added = (securityContext?.capabilities?.add ?? []).filter(name => name !== 'NET_BIND_SERVICE')
    for (const name of added) forbidden.add(name)
    return added.length > 0
  })
  const details = [
    ...(notDroppingAll.length === 0
      ? []
      : [`${formatContainers(notDroppingAll)} must set securityContext.capabilities.drop=["ALL"]`]),
    ...(adding.length === 0
      ? []
      : [
          `${formatContainers(adding)} must not include ${joinQuoted(sorted(forbidden))} in securityContext.capabilities.add`
        ])
  ]
  return details.length === 0 ? undefined : violation('unrestricted capabilities', details.join('; '))
}

function checkNonRoot(spec: PodSpec): PodSecurityViolation | undefined {
  const reason = 'runAsNonRoot != true'
  const setters = findSetters(spec, ({ runAsNonRoot }) => runAsNonRoot === false)
  if (setters.length > 0)
    return violation(reason, `${setters.join(' and ')} must not set securityContext.runAsNonRoot=false`)
  if (spec.securityContext?.runAsNonRoot === true) return undefined
  const names = containersOf(spec).filter(({ securityContext }) => securityContext?.runAsNonRoot === undefined)
  return names.length === 0
    ? undefined
    : violation(reason, `pod or ${formatContainers(names)} must set securityContext.runAsNonRoot=true`)
}

function checkSeccomp(spec: PodSpec): PodSecurityViolation | undefined {
  const fieldPath = 'securityContext.seccompProfile.type'
  const values = new Set<string>()
  const setters = findSetters(spec, ({ seccompProfile: profile }) => {
    if (profile === undefined || profileTypes.includes(profile.type)) return false
    values.add(profile.type ?? '')
    return true
  })
  if (setters.length > 0)
    return violation(
      'seccompProfile',
      `${setters.join(' and ')} must not set ${fieldPath} to ${joinQuoted(sorted(values))}`
    )
  if (spec.securityContext?.seccompProfile !== undefined) return undefined
  const names = containersOf(spec).filter(({ securityContext }) => securityContext?.seccompProfile === undefined)
  if (names.length === 0) return undefined
  return violation(
    'seccompProfile',
    `pod or ${formatContainers(names)} must set ${fieldPath} to "RuntimeDefault" or "Localhost"`
  )
}
