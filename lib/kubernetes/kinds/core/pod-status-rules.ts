// Validates status updates of a pod, with upstream's error messages (`ValidatePodStatusUpdate` in pkg/apis/core/validation).

import type { Gates } from '../../gates/index.js'
import { dns1123SubdomainFaults, type FieldError, qualifiedNameFaults, rangeFault } from '../../object/index.js'
import { Faults } from '../faults.js'
import { checkFamilies, checkImmutable, checkIP, int32Max } from '../validation.js'
import { checkDeviceStatuses } from './pod-device-status.js'
import type { Container, Pod, PodSpec } from './pod-spec.js'
import type { ContainerStatus, PodStatus } from './pod-status.js'
import { checkFixedAnnotations } from './pod-update.js'
import { isToRestart, mayRestartAll } from './restarts.js'

const countFault = 'must be a non-negative integer'

export function validatePodStatusUpdate(pod: Pod, old: Pod, gates?: Gates): FieldError[] {
  const faults = new Faults('', gates)
  const status = pod.status ?? {}
  const before = old.status ?? {}
  faults.within('metadata', pod.metadata, checkFixedAnnotations, old.metadata)
  faults.enter('status')
  faults.each('conditions', status.conditions, (_faults, { type = '', observedGeneration = 0 }) => {
    if (observedGeneration < 0) faults.invalid('observedGeneration', observedGeneration, countFault)
    faults.match('Type', type, qualifiedNameFaults)
  })
  if (status.nominatedNodeName && status.nominatedNodeName !== before.nominatedNodeName) {
    faults.match('nominatedNodeName', status.nominatedNodeName, dns1123SubdomainFaults)
    if (old.spec.nodeName && faults.gates.has('ClearingNominatedNodeNameAfterBinding'))
      faults.forbidden('nominatedNodeName', 'may not be set on pods that are already bound to a node')
  }
  const { observedGeneration = 0 } = status
  if (observedGeneration < 0) faults.invalid('observedGeneration', observedGeneration, countFault)
  if (before.qosClass !== undefined) checkImmutable(faults, 'qosClass', status.qosClass, before.qosClass)
  if (!mayRestartAll(old.spec)) {
    checkStates(faults, 'containerStatuses', status, before, old.spec, old.spec.containers)
    checkStates(faults, 'initContainerStatuses', status, before, old.spec, old.spec.initContainers)
  }
  checkStates(faults, 'ephemeralContainerStatuses', status, before, { ...old.spec, restartPolicy: 'Never' })
  checkClaims(faults, status, old.spec)
  checkAddresses(faults, status)
  for (const list of lists) faults.each(list, status[list], checkUser, old.spec)
  checkDeviceStatuses(faults, pod)
  return faults.errors
}

const lists = ['containerStatuses', 'initContainerStatuses', 'ephemeralContainerStatuses'] as const
type StatusList = (typeof lists)[number]

/** A terminated container must stay terminated, unless its restart policy restarts it. */
function checkStates(
  faults: Faults,
  list: StatusList,
  status: PodStatus,
  before: PodStatus,
  spec: PodSpec,
  containers: readonly Container[] = []
): void {
  if (!before[list]?.some(was => was.state?.terminated !== undefined)) return
  const byName = new Map(containers.map(one => [one.name, one]))
  const going = new Set(status[list]?.flatMap(is => (is.state?.terminated === undefined ? is.name : [])))
  before[list].forEach((was, index) => {
    const { terminated } = was.state ?? {}
    if (terminated === undefined || !going.has(was.name) || isToRestart(spec, byName.get(was.name) ?? {}, terminated.exitCode ?? 0)) return
    faults.forbidden(`${list}[${index}].state`, 'may not be transitioned to non-terminated state')
  })
}

function checkAddresses(faults: Faults, { podIP, podIPs, hostIP, hostIPs }: PodStatus): void {
  checkList(faults, 'podIPs', podIPs)
  if (!podIP && podIPs?.length && faults.gates.has('PodStatusAddressesAgree')) {
    const shown = podIPs.map(({ ip = '' }) => ({ IP: ip }))
    faults.invalid('podIPs', shown, 'podIP and podIPs must either both be set or both be unset')
  }
  if (hostIPs === undefined || hostIPs.length === 0) return
  const first = hostIPs[0]?.ip
  if (hostIP !== first) faults.invalid('hostIPs[0].ip', first ?? '', 'must be equal to `hostIP`')
  checkList(faults, 'hostIPs', hostIPs)
}

function checkList(faults: Faults, name: string, list: readonly { ip?: string }[] = []): void {
  faults.each(name, list, (_faults, { ip }) => checkIP(faults, '', ip))
  if (list.length < 2) return
  const addresses = list.map(({ ip = '' }) => ip)
  checkFamilies(faults, name, addresses, 'IP')
}

function checkClaims(faults: Faults, { resourceClaimStatuses }: PodStatus, { resourceClaims = [] }: PodSpec): void {
  const seen = new Set<string>()
  const known = new Set(resourceClaims.map(claim => claim.name))
  faults.each('resourceClaimStatuses', resourceClaimStatuses, (_faults, { name, resourceClaimName }) => {
    if (!known.has(name)) faults.invalid('name', name, 'must match the name of an entry in `spec.resourceClaims`')
    if (seen.has(name)) faults.duplicate('name', name)
    seen.add(name)
    if (resourceClaimName !== undefined)
      faults.match(faults.gates.has('PodErrorsReworded') ? 'resourceClaimName' : 'name', resourceClaimName, dns1123SubdomainFaults)
  })
}

/** Validates the user and group IDs that a container is reported to run as. */
function checkUser(faults: Faults, { user }: ContainerStatus, { os }: PodSpec): void {
  if (user?.linux === undefined) return
  if (os?.name === 'windows') return faults.forbidden('user.linux', 'cannot be set for a windows pod')
  const { uid = 0, gid = 0, supplementalGroups = [] } = user.linux
  const check = (name: string, id: number, max = int32Max): void => {
    if (id < 0 || id > max) faults.invalid(`user.linux.${name}`, id, rangeFault(0, max))
  }
  check('uid', uid, faults.gates.has('PodStatusFullUserRange') ? 2 ** 32 - 1 : int32Max)
  check('gid', gid)
  supplementalGroups.forEach((id, index) => {
    check(`supplementalGroups[${index}]`, id)
  })
}
