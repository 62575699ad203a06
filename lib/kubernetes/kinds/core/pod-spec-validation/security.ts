// Validates the security contexts of pods and containers.

import { rangeMessage } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import { int32Max } from '../../validation.js'
import type { PodSecurityContext, PodSpec, SecurityContext, SecurityProfile } from '../pod-spec-interfaces.js'
import { checkDescendingPath } from './volume-paths.js'
import { checkWindowsOptions } from './windows.js'

const procMounts = ['Default', 'Unmasked']

/** `hostUsers` is true if the pod shares the user namespace of its host. */
export function checkSecurityContext(validator: FieldValidator, context: SecurityContext, hostUsers: boolean): void {
  checkId(validator, 'runAsUser', context.runAsUser)
  checkId(validator, 'runAsGroup', context.runAsGroup)
  if (context.procMount !== undefined) {
    validator.oneOfIfSet('procMount', context.procMount, procMounts)
    if (hostUsers && context.procMount === 'Unmasked') {
      validator.invalid('procMount', context.procMount, '`hostUsers` must be false to use `Unmasked`')
    }
  }
  validator.within('seccompProfile', context.seccompProfile, checkSeccompProfile)
  if (context.allowPrivilegeEscalation === false) {
    if (context.privileged === true) {
      validator.invalid('', context, 'cannot set `allowPrivilegeEscalation` to false and `privileged` to true')
    }
    if (context.capabilities?.add?.includes('CAP_SYS_ADMIN')) {
      validator.invalid(
        '',
        context,
        'cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN'
      )
    }
  }
  validator.within('windowsOptions', context.windowsOptions, checkWindowsOptions)
  validator.within('appArmorProfile', context.appArmorProfile, checkAppArmorProfile)
}

const changePolicies = ['Always', 'OnRootMismatch']
const groupPolicies = ['Merge', 'Strict']
const seLinuxPolicies = ['MountOption', 'Recursive']
const recursiveOnly = ['Recursive']

export function checkPodSecurityContext(validator: FieldValidator, context: PodSecurityContext, spec: PodSpec): void {
  checkId(validator, 'fsGroup', context.fsGroup)
  checkId(validator, 'runAsUser', context.runAsUser)
  checkId(validator, 'runAsGroup', context.runAsGroup)
  validator.each('supplementalGroups', context.supplementalGroups, (_validator, group) => checkId(validator, '', group))
  if (!validator.gates.has('PodHostFieldsInSpec')) checkSharedProcesses(validator, spec)
  if (context.sysctls !== undefined) checkSysctls(validator, context.sysctls, spec)
  validator.oneOfIfSet('fsGroupChangePolicy', context.fsGroupChangePolicy, changePolicies)
  validator.within('seccompProfile', context.seccompProfile, checkSeccompProfile)
  validator.within('windowsOptions', context.windowsOptions, checkWindowsOptions)
  validator.within('appArmorProfile', context.appArmorProfile, checkAppArmorProfile)
  validator.oneOfIfSet('supplementalGroupsPolicy', context.supplementalGroupsPolicy, groupPolicies)
  validator.oneOfIfSet(
    'seLinuxChangePolicy',
    context.seLinuxChangePolicy,
    validator.gates.has('SELinuxMount') ? seLinuxPolicies : recursiveOnly
  )
}

export function checkSharedProcesses(validator: FieldValidator, { shareProcessNamespace, hostPID }: PodSpec): void {
  if (shareProcessNamespace && hostPID)
    validator.invalid('shareProcessNamespace', true, 'ShareProcessNamespace and HostPID cannot both be enabled')
}

export function checkId(validator: FieldValidator, name: string, id: number | undefined): void {
  if (id !== undefined && !(id >= 0 && id <= int32Max)) validator.invalid(name, id, rangeMessage(0, int32Max))
}

const profileTypes = ['Localhost', 'RuntimeDefault', 'Unconfined']

function checkSeccompProfile(validator: FieldValidator, profile: SecurityProfile): void {
  const { type = '', localhostProfile } = profile
  if (type === '') validator.required('type', 'type is required when seccompProfile is set')
  else if (!profileTypes.includes(type)) validator.notSupported('type', type, profileTypes)
  if (type === 'Localhost') {
    if (localhostProfile === undefined)
      validator.required('localhostProfile', 'must be set when seccomp type is Localhost')
    else checkDescendingPath(validator, 'localhostProfile', localhostProfile)
  } else if (localhostProfile !== undefined) {
    // Upstream's error message prints its internal type, with Go field names.
    const displayed = { Type: type, LocalhostProfile: localhostProfile }
    validator.invalid('localhostProfile', displayed, 'can only be set when seccomp type is Localhost')
  }
}

const profilePathMax = 4095 // PATH_MAX minus one, as in upstream.

function checkAppArmorProfile(validator: FieldValidator, { type = '', localhostProfile }: SecurityProfile): void {
  if (type === '') return validator.required('type', 'type is required when appArmorProfile is set')
  if (!profileTypes.includes(type)) return validator.notSupported('type', type, profileTypes)
  if (type !== 'Localhost') {
    if (localhostProfile === undefined) return
    return validator.invalid('localhostProfile', localhostProfile, 'can only be set when AppArmor type is Localhost')
  }
  if (localhostProfile !== undefined && localhostProfile !== localhostProfile.trim()) {
    validator.invalid('localhostProfile', localhostProfile, 'must not be padded with whitespace')
  } else if (!localhostProfile) validator.required('localhostProfile', 'must be set when AppArmor type is Localhost')
  if ((localhostProfile ?? '').length > profilePathMax) validator.tooLong('localhostProfile', profilePathMax)
}

const sysctlLengthMax = 253
const sysctlSegment = /^[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?$/
const sysctlFormat = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$'
// These sysctls belong to the network or IPC namespace, so a pod that shares that namespace with its host may not set
// them.
const networkSysctl = /^net[./]/
const ipcSysctl = /^(?:kernel[./](?:sem$|shm|msg)|fs[./]mqueue[./])/

function checkSysctls(validator: FieldValidator, sysctls: readonly { name: string }[], spec: PodSpec): void {
  const names = new Set<string>()
  validator.each('sysctls', sysctls, (_validator, { name = '' }) => {
    const isName = name.length <= sysctlLengthMax && name.split(/[./]/).every(segment => sysctlSegment.test(segment))
    if (name === '') validator.required('name')
    else if (!isName)
      validator.invalid('name', name, `must have at most ${sysctlLengthMax} characters and match regex ${sysctlFormat}`)
    else if (names.has(name)) validator.duplicate('name', name)
    if (spec.hostNetwork === true && networkSysctl.test(name)) {
      validator.invalid('name', name, "may not be specified when 'hostNetwork' is true")
    } else if (spec.hostIPC === true && ipcSysctl.test(name)) {
      validator.invalid('name', name, "may not be specified when 'hostIPC' is true")
    }
    names.add(name)
  })
}
