// Validates status updates of a pod, with upstream's error messages (`ValidatePodStatusUpdate` in
// pkg/apis/core/validation).

import type { Gates } from '../../feature-gates/index.js'
import { dns1123SubdomainErrors, type FieldError, qualifiedNameErrors, rangeMessage } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { checkFamilies, checkImmutable, checkIP, int32Max } from '../validation.js'
import { checkDeviceStatuses } from './pod-device-status-validation.js'
import type { Container, Pod, PodSpec } from './pod-spec-interfaces.js'
import type { ContainerStatus, PodStatus } from './pod-status-interfaces.js'
import { checkImmutableAnnotations } from './pod-update-validation.js'
import { mayRestartAll, shouldRestart } from './restart-policy.js'

const nonNegativeIntegerMessage = 'must be a non-negative integer'

export function validatePodStatusUpdate(pod: Pod, old: Pod, gates?: Gates): FieldError[] {
  const validator = new FieldValidator('', gates)
  const status = pod.status ?? {}
  const before = old.status ?? {}
  validator.within('metadata', pod.metadata, checkImmutableAnnotations, old.metadata)
  validator.enter('status')
  validator.each('conditions', status.conditions, (_validator, { type = '', observedGeneration = 0 }) => {
    if (observedGeneration < 0) validator.invalid('observedGeneration', observedGeneration, nonNegativeIntegerMessage)
    validator.match('Type', type, qualifiedNameErrors)
  })
  if (status.nominatedNodeName && status.nominatedNodeName !== before.nominatedNodeName) {
    validator.match('nominatedNodeName', status.nominatedNodeName, dns1123SubdomainErrors)
    if (old.spec.nodeName && validator.gates.has('ClearingNominatedNodeNameAfterBinding'))
      validator.forbidden('nominatedNodeName', 'may not be set on pods that are already bound to a node')
  }
  const { observedGeneration = 0 } = status
  if (observedGeneration < 0) validator.invalid('observedGeneration', observedGeneration, nonNegativeIntegerMessage)
  if (before.qosClass !== undefined) checkImmutable(validator, 'qosClass', status.qosClass, before.qosClass)
  if (!mayRestartAll(old.spec)) {
    checkStateTransitions(validator, 'containerStatuses', status, before, old.spec, old.spec.containers)
    checkStateTransitions(validator, 'initContainerStatuses', status, before, old.spec, old.spec.initContainers)
  }
  checkStateTransitions(validator, 'ephemeralContainerStatuses', status, before, {
    ...old.spec,
    restartPolicy: 'Never'
  })
  checkClaims(validator, status, old.spec)
  checkAddresses(validator, status)
  for (const list of statusLists) validator.each(list, status[list], checkUser, old.spec)
  checkDeviceStatuses(validator, pod)
  return validator.errors
}

const statusLists = ['containerStatuses', 'initContainerStatuses', 'ephemeralContainerStatuses'] as const
type StatusList = (typeof statusLists)[number]

/** A terminated container must stay terminated, unless its restart policy or one of its restart rules restarts it. */
function checkStateTransitions(
  validator: FieldValidator,
  list: StatusList,
  status: PodStatus,
  before: PodStatus,
  spec: PodSpec,
  containers: readonly Container[] = []
): void {
  if (!before[list]?.some(oldStatus => oldStatus.state?.terminated !== undefined)) return
  const byName = new Map(containers.map(container => [container.name, container]))
  const notTerminated = new Set(
    status[list]?.flatMap(newStatus => (newStatus.state?.terminated === undefined ? newStatus.name : []))
  )
  before[list].forEach((oldStatus, index) => {
    const { terminated } = oldStatus.state ?? {}
    if (
      terminated === undefined ||
      !notTerminated.has(oldStatus.name) ||
      shouldRestart(spec, byName.get(oldStatus.name) ?? {}, terminated.exitCode ?? 0)
    )
      return
    validator.forbidden(`${list}[${index}].state`, 'may not be transitioned to non-terminated state')
  })
}

function checkAddresses(validator: FieldValidator, { podIP, podIPs, hostIP, hostIPs }: PodStatus): void {
  checkIpList(validator, 'podIPs', podIPs)
  if (!podIP && podIPs?.length && validator.gates.has('PodStatusAddressesAgree')) {
    const displayed = podIPs.map(({ ip = '' }) => ({ IP: ip }))
    validator.invalid('podIPs', displayed, 'podIP and podIPs must either both be set or both be unset')
  }
  if (hostIPs === undefined || hostIPs.length === 0) return
  const first = hostIPs[0]?.ip
  if (hostIP !== first) validator.invalid('hostIPs[0].ip', first ?? '', 'must be equal to `hostIP`')
  checkIpList(validator, 'hostIPs', hostIPs)
}

function checkIpList(validator: FieldValidator, name: string, list: readonly { ip?: string }[] = []): void {
  validator.each(name, list, (_validator, { ip }) => checkIP(validator, '', ip))
  if (list.length < 2) return
  const addresses = list.map(({ ip = '' }) => ip)
  checkFamilies(validator, name, addresses, 'IP')
}

function checkClaims(
  validator: FieldValidator,
  { resourceClaimStatuses }: PodStatus,
  { resourceClaims = [] }: PodSpec
): void {
  const seen = new Set<string>()
  const declared = new Set(resourceClaims.map(claim => claim.name))
  validator.each('resourceClaimStatuses', resourceClaimStatuses, (_validator, { name, resourceClaimName }) => {
    if (!declared.has(name)) validator.invalid('name', name, 'must match the name of an entry in `spec.resourceClaims`')
    if (seen.has(name)) validator.duplicate('name', name)
    seen.add(name)
    if (resourceClaimName !== undefined)
      validator.match(
        validator.gates.has('PodErrorsReworded') ? 'resourceClaimName' : 'name',
        resourceClaimName,
        dns1123SubdomainErrors
      )
  })
}

/** Validates the user and group IDs that a container is reported to run as. */
function checkUser(validator: FieldValidator, { user }: ContainerStatus, { os }: PodSpec): void {
  if (user?.linux === undefined) return
  if (os?.name === 'windows') return validator.forbidden('user.linux', 'cannot be set for a windows pod')
  const { uid = 0, gid = 0, supplementalGroups = [] } = user.linux
  const check = (name: string, id: number, max = int32Max): void => {
    if (id < 0 || id > max) validator.invalid(`user.linux.${name}`, id, rangeMessage(0, max))
  }
  check('uid', uid, validator.gates.has('PodStatusFullUserRange') ? 2 ** 32 - 1 : int32Max)
  check('gid', gid)
  supplementalGroups.forEach((id, index) => {
    check(`supplementalGroups[${index}]`, id)
  })
}
