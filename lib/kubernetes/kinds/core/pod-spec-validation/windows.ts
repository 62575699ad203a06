// Validates the fields that only Windows pods may have, and those that they may not have. kabuki's nodes do not run
// Windows pods, but the API must still validate them.

import { dns1123SubdomainErrors } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import type { Container, PodSpec, SecurityContext, WindowsOptions } from '../pod-spec-interfaces.js'

const credentialBytesMax = 64 * 1024
const domainLengthMax = 256
const userLengthMax = 104

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what must not be there.
const controlCharacter = /[\u0000-\u001f\u007f]/
const netBiosDomain = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/
const dnsLabel = /^[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/
const forbiddenInUser = /["/\\:;|=,+*?<>@[\]]/
const onlyDotsAndSpaces = /^[. ]+$/

export function checkWindowsOptions(validator: FieldValidator, options: WindowsOptions): void {
  const { gmsaCredentialSpecName, gmsaCredentialSpec: credentials, runAsUserName: name } = options
  if (gmsaCredentialSpecName !== undefined)
    validator.match('gmsaCredentialSpecName', gmsaCredentialSpecName, dns1123SubdomainErrors)
  if (credentials === '') validator.invalid('gmsaCredentialSpec', '', 'gmsaCredentialSpec cannot be an empty string')
  else if (credentials !== undefined && credentials.length > credentialBytesMax) {
    validator.invalid('gmsaCredentialSpec', credentials, 'gmsaCredentialSpec size must be under 64 KiB')
  }
  if (name !== undefined)
    for (const message of validateUserName(name)) validator.invalid('runAsUserName', name, message)
}

/** The name has the form `DOMAIN\user`, where the domain is optional. */
function validateUserName(name: string): string[] {
  if (name === '') return ['runAsUserName cannot be an empty string']
  if (controlCharacter.test(name)) return ['runAsUserName cannot contain control characters']
  const parts = name.split('\\')
  if (parts.length > 2) return ['runAsUserName cannot contain more than one backslash']
  const domain = parts.length === 2 ? (parts[0] as string) : undefined
  const user = (domain === undefined ? parts[0] : parts[1]) as string
  const errors: string[] = []
  if (domain !== undefined) {
    if (domain.length >= domainLengthMax)
      errors.push(`runAsUserName's Domain length must be under ${domainLengthMax} characters`)
    if (!netBiosDomain.test(domain) && !domain.split('.').every(label => dnsLabel.test(label))) {
      errors.push("runAsUserName's Domain doesn't match the NetBios nor the DNS format")
    }
  }
  if (user === '') errors.push("runAsUserName's User cannot be empty")
  else if (user.length > userLengthMax)
    errors.push(`runAsUserName's User length must not be longer than ${userLengthMax} characters`)
  if (onlyDotsAndSpaces.test(user)) errors.push("runAsUserName's User cannot contain only periods or spaces")
  if (forbiddenInUser.test(user)) {
    errors.push('runAsUserName\'s User cannot contain the following characters: "/\\:;|=,+*?<>@[]')
  }
  return errors
}

type Visitor = (context: SecurityContext | undefined, path: string) => void

function eachContainer(spec: PodSpec, visit: Visitor): void {
  const lists = {
    initContainers: spec.initContainers,
    containers: spec.containers,
    ephemeralContainers: spec.ephemeralContainers
  }
  for (const [name, list] of Object.entries(lists)) {
    ;(list as Container[] | undefined)?.forEach((container, index) => {
      visit(container.securityContext, `${name}[${index}].securityContext`)
    })
  }
}

const hasWindowsOptions = ({ securityContext }: Container): boolean => securityContext?.windowsOptions !== undefined

const isForWindows = ({ securityContext, initContainers, containers, ephemeralContainers }: PodSpec): boolean =>
  securityContext?.windowsOptions !== undefined ||
  containers.some(hasWindowsOptions) ||
  initContainers?.some(hasWindowsOptions) === true ||
  ephemeralContainers?.some(hasWindowsOptions) === true

/** Either all containers of a pod are HostProcess containers, or none is. */
export function checkHostProcess(validator: FieldValidator, spec: PodSpec): void {
  if (!isForWindows(spec)) return
  const podValue = spec.securityContext?.windowsOptions?.hostProcess
  let count = 0
  let hostProcesses = 0
  eachContainer(spec, (context, path) => {
    const containerValue = context?.windowsOptions?.hostProcess
    count++
    if (containerValue ?? podValue) hostProcesses++
    if (podValue === undefined || containerValue === undefined || containerValue === podValue) return
    const detail = `pod hostProcess value must be identical if both are specified, was ${podValue}`
    validator.invalid(`${path}.windowsOptions.hostProcess`, containerValue, detail)
  })
  if (hostProcesses === 0) return
  if (hostProcesses !== count) {
    validator.invalid(
      '',
      '',
      'If pod contains any hostProcess containers then all containers must be HostProcess containers'
    )
  }
  if (spec.hostNetwork !== true) {
    validator.invalid('hostNetwork', false, 'hostNetwork must be true if pod contains any hostProcess containers')
  }
}

const linuxOnlyPodFields = [
  ...[
    'appArmorProfile',
    'seLinuxOptions',
    'seccompProfile',
    'fsGroup',
    'fsGroupChangePolicy',
    'sysctls',
    'runAsUser',
    'runAsGroup'
  ],
  ...['supplementalGroups', 'supplementalGroupsPolicy', 'seLinuxChangePolicy']
]
const linuxOnlyContainerFields = [
  ...['appArmorProfile', 'seLinuxOptions', 'seccompProfile', 'capabilities', 'readOnlyRootFilesystem', 'privileged'],
  ...['allowPrivilegeEscalation', 'procMount', 'runAsUser', 'runAsGroup']
]

/** Rejects fields that do not apply to the operating system in `spec.os`. */
export function checkOperatingSystem(validator: FieldValidator, spec: PodSpec): void {
  const os = spec.os?.name ?? ''
  if (os === '') return validator.required('os.name')
  if (os === 'linux') {
    const reject = (options: WindowsOptions | undefined, path: string): void => {
      if (options !== undefined)
        validator.forbidden(`${path}.windowsOptions`, 'windows options cannot be set for a linux pod')
    }
    reject(spec.securityContext?.windowsOptions, 'securityContext')
    return eachContainer(spec, (context, path) => reject(context?.windowsOptions, path))
  }
  if (os !== 'windows') return validator.notSupported('os', os, ['linux', 'windows'])
  const rejectAll = (context: object | undefined, names: readonly string[], path: string): void => {
    for (const name of names) {
      if (context !== undefined && Object.hasOwn(context, name))
        validator.forbidden(path + name, 'cannot be set for a windows pod')
    }
  }
  rejectAll(spec.securityContext, linuxOnlyPodFields, 'securityContext.')
  rejectAll(spec, ['hostUsers', 'hostPID', 'hostIPC', 'shareProcessNamespace'], '')
  eachContainer(spec, (context, path) => rejectAll(context, linuxOnlyContainerFields, `${path}.`))
}
