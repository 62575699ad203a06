// Implements the checks of the Restricted Pod Security Standard, which follows hardening best practices
// (k8s.io/pod-security-admission/policy).

import type { PodSpec } from '../../../kinds/index.js'
import { checkProcMount } from './baseline.js'
import { type Check, containersOf, counted, type Fault, fault, hasOwnUsers, listed, quoted, setBy, sorted } from './check.js'

const mildVolumes = [
  ...['configMap', 'csi', 'downwardAPI', 'emptyDir', 'ephemeral', 'image', 'persistentVolumeClaim', 'projected', 'secret']
]
const profileTypes: readonly unknown[] = ['RuntimeDefault', 'Localhost']

/** Since 1.25, Windows pods are exempt from the Linux-only checks. */
const isWindows = ({ os }: PodSpec, minor: number): boolean => minor >= 25 && os?.name === 'windows'

export const restrictedChecks: readonly Check[] = [
  {
    id: 'allowPrivilegeEscalation',
    since: 8,
    check: ({ spec }, minor) => {
      if (isWindows(spec, minor)) return undefined
      const names = containersOf(spec).filter(({ securityContext }) => securityContext?.allowPrivilegeEscalation !== false)
      if (names.length === 0) return undefined
      return fault('allowPrivilegeEscalation != false', `${quoted(names)} must set securityContext.allowPrivilegeEscalation=false`)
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
        if (sources.some(source => mildVolumes.includes(source))) return []
        types.add(sources[0] ?? 'unknown')
        return [name]
      })
      if (names.length === 0) return undefined
      const verb = names.length === 1 ? 'uses' : 'use'
      const what = `${counted('restricted volume type', [...types])} ${listed(sorted(types))}`
      return fault('restricted volume types', `${counted('volume', names)} ${listed(names)} ${verb} ${what}`)
    }
  },
  { id: 'runAsNonRoot', check: ({ spec }, minor) => (hasOwnUsers(spec, minor) ? undefined : checkNonRoot(spec)) },
  {
    id: 'runAsUser',
    since: 23,
    check: ({ spec }, minor) => {
      if (hasOwnUsers(spec, minor)) return undefined
      const setters = setBy(spec, ({ runAsUser }) => runAsUser === 0)
      return setters.length === 0 ? undefined : fault('runAsUser=0', `${setters.join(' and ')} must not set runAsUser=0`)
    }
  },
  {
    id: 'seccompProfile_restricted',
    since: 19,
    replaces: ['seccompProfile_baseline'],
    check: ({ spec }, minor) => (isWindows(spec, minor) ? undefined : checkSeccomp(spec))
  }
]

function checkCapabilities(spec: PodSpec): Fault | undefined {
  const all = containersOf(spec)
  const keeping = all.filter(({ securityContext }) => !securityContext?.capabilities?.drop?.includes('ALL'))
  const others = new Set<string>()
  const adding = all.filter(({ securityContext }) => {
    const added = (securityContext?.capabilities?.add ?? []).filter(name => name !== 'NET_BIND_SERVICE')
    for (const name of added) others.add(name)
    return added.length > 0
  })
  const details = [
    ...(keeping.length === 0 ? [] : [`${quoted(keeping)} must set securityContext.capabilities.drop=["ALL"]`]),
    ...(adding.length === 0 ? [] : [`${quoted(adding)} must not include ${listed(sorted(others))} in securityContext.capabilities.add`])
  ]
  return details.length === 0 ? undefined : fault('unrestricted capabilities', details.join('; '))
}

function checkNonRoot(spec: PodSpec): Fault | undefined {
  const reason = 'runAsNonRoot != true'
  const setters = setBy(spec, ({ runAsNonRoot }) => runAsNonRoot === false)
  if (setters.length > 0) return fault(reason, `${setters.join(' and ')} must not set securityContext.runAsNonRoot=false`)
  if (spec.securityContext?.runAsNonRoot === true) return undefined
  const names = containersOf(spec).filter(({ securityContext }) => securityContext?.runAsNonRoot === undefined)
  return names.length === 0 ? undefined : fault(reason, `pod or ${quoted(names)} must set securityContext.runAsNonRoot=true`)
}

function checkSeccomp(spec: PodSpec): Fault | undefined {
  const place = 'securityContext.seccompProfile.type'
  const values = new Set<string>()
  const setters = setBy(spec, ({ seccompProfile: profile }) => {
    if (profile === undefined || profileTypes.includes(profile.type)) return false
    values.add(profile.type ?? '')
    return true
  })
  if (setters.length > 0) return fault('seccompProfile', `${setters.join(' and ')} must not set ${place} to ${listed(sorted(values))}`)
  if (spec.securityContext?.seccompProfile !== undefined) return undefined
  const names = containersOf(spec).filter(({ securityContext }) => securityContext?.seccompProfile === undefined)
  if (names.length === 0) return undefined
  return fault('seccompProfile', `pod or ${quoted(names)} must set ${place} to "RuntimeDefault" or "Localhost"`)
}
