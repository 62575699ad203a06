// Validates the security contexts of pods and containers.

import { rangeFault } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import { int32Max } from '../../validation.js'
import type { PodSecurityContext, PodSpec, SecurityContext, SecurityProfile } from '../pod-spec.js'
import { checkDescending } from './paths.js'
import { checkWindowsOptions } from './windows.js'

const procMounts = ['Default', 'Unmasked']

/** `hostUsers` is true if the pod shares the user namespace of its host. */
export function checkSecurityContext(faults: Faults, context: SecurityContext, hostUsers: boolean): void {
  checkId(faults, 'runAsUser', context.runAsUser)
  checkId(faults, 'runAsGroup', context.runAsGroup)
  if (context.procMount !== undefined) {
    faults.oneOfGiven('procMount', context.procMount, procMounts)
    if (hostUsers && context.procMount === 'Unmasked') {
      faults.invalid('procMount', context.procMount, '`hostUsers` must be false to use `Unmasked`')
    }
  }
  faults.within('seccompProfile', context.seccompProfile, checkSeccompProfile)
  if (context.allowPrivilegeEscalation === false) {
    if (context.privileged === true) {
      faults.invalid('', context, 'cannot set `allowPrivilegeEscalation` to false and `privileged` to true')
    }
    if (context.capabilities?.add?.includes('CAP_SYS_ADMIN')) {
      faults.invalid('', context, 'cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN')
    }
  }
  faults.within('windowsOptions', context.windowsOptions, checkWindowsOptions)
  faults.within('appArmorProfile', context.appArmorProfile, checkAppArmorProfile)
}

const changePolicies = ['Always', 'OnRootMismatch']
const groupPolicies = ['Merge', 'Strict']
const linuxPolicies = ['MountOption', 'Recursive']
const recursiveOnly = ['Recursive']

export function checkPodSecurityContext(faults: Faults, context: PodSecurityContext, spec: PodSpec): void {
  checkId(faults, 'fsGroup', context.fsGroup)
  checkId(faults, 'runAsUser', context.runAsUser)
  checkId(faults, 'runAsGroup', context.runAsGroup)
  faults.each('supplementalGroups', context.supplementalGroups, (_faults, group) => checkId(faults, '', group))
  if (!faults.gates.has('PodHostFieldsInSpec')) checkSharedProcesses(faults, spec)
  if (context.sysctls !== undefined) checkSysctls(faults, context.sysctls, spec)
  faults.oneOfGiven('fsGroupChangePolicy', context.fsGroupChangePolicy, changePolicies)
  faults.within('seccompProfile', context.seccompProfile, checkSeccompProfile)
  faults.within('windowsOptions', context.windowsOptions, checkWindowsOptions)
  faults.within('appArmorProfile', context.appArmorProfile, checkAppArmorProfile)
  faults.oneOfGiven('supplementalGroupsPolicy', context.supplementalGroupsPolicy, groupPolicies)
  faults.oneOfGiven('seLinuxChangePolicy', context.seLinuxChangePolicy, faults.gates.has('SELinuxMount') ? linuxPolicies : recursiveOnly)
}

export function checkSharedProcesses(faults: Faults, { shareProcessNamespace, hostPID }: PodSpec): void {
  if (shareProcessNamespace && hostPID)
    faults.invalid('shareProcessNamespace', true, 'ShareProcessNamespace and HostPID cannot both be enabled')
}

export function checkId(faults: Faults, name: string, id: number | undefined): void {
  if (id !== undefined && !(id >= 0 && id <= int32Max)) faults.invalid(name, id, rangeFault(0, int32Max))
}

const profileTypes = ['Localhost', 'RuntimeDefault', 'Unconfined']

function checkSeccompProfile(faults: Faults, profile: SecurityProfile): void {
  const { type = '', localhostProfile } = profile
  if (type === '') faults.required('type', 'type is required when seccompProfile is set')
  else if (!profileTypes.includes(type)) faults.notSupported('type', type, profileTypes)
  if (type === 'Localhost') {
    if (localhostProfile === undefined) faults.required('localhostProfile', 'must be set when seccomp type is Localhost')
    else checkDescending(faults, 'localhostProfile', localhostProfile)
  } else if (localhostProfile !== undefined) {
    // Upstream's error message prints its internal type, with Go field names.
    const shown = { Type: type, LocalhostProfile: localhostProfile }
    faults.invalid('localhostProfile', shown, 'can only be set when seccomp type is Localhost')
  }
}

const profilePathMax = 4095 // PATH_MAX minus one, as in upstream.

function checkAppArmorProfile(faults: Faults, { type = '', localhostProfile }: SecurityProfile): void {
  if (type === '') return faults.required('type', 'type is required when appArmorProfile is set')
  if (!profileTypes.includes(type)) return faults.notSupported('type', type, profileTypes)
  if (type !== 'Localhost') {
    if (localhostProfile === undefined) return
    return faults.invalid('localhostProfile', localhostProfile, 'can only be set when AppArmor type is Localhost')
  }
  if (localhostProfile !== undefined && localhostProfile !== localhostProfile.trim()) {
    faults.invalid('localhostProfile', localhostProfile, 'must not be padded with whitespace')
  } else if (!localhostProfile) faults.required('localhostProfile', 'must be set when AppArmor type is Localhost')
  if ((localhostProfile ?? '').length > profilePathMax) faults.tooLong('localhostProfile', profilePathMax)
}

const sysctlLengthMax = 253
const sysctlSegment = /^[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?$/
const sysctlFormat = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$'
// These sysctls belong to the network or IPC namespace, so a pod that shares that namespace with its host may not set them.
const networkSysctl = /^net[./]/
const ipcSysctl = /^(?:kernel[./](?:sem$|shm|msg)|fs[./]mqueue[./])/

function checkSysctls(faults: Faults, sysctls: readonly { name: string }[], spec: PodSpec): void {
  const names = new Set<string>()
  faults.each('sysctls', sysctls, (_faults, { name = '' }) => {
    const isName = name.length <= sysctlLengthMax && name.split(/[./]/).every(segment => sysctlSegment.test(segment))
    if (name === '') faults.required('name')
    else if (!isName) faults.invalid('name', name, `must have at most ${sysctlLengthMax} characters and match regex ${sysctlFormat}`)
    else if (names.has(name)) faults.duplicate('name', name)
    if (spec.hostNetwork === true && networkSysctl.test(name)) {
      faults.invalid('name', name, "may not be specified when 'hostNetwork' is true")
    } else if (spec.hostIPC === true && ipcSysctl.test(name)) {
      faults.invalid('name', name, "may not be specified when 'hostIPC' is true")
    }
    names.add(name)
  })
}
