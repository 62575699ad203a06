// Validates regular, init and ephemeral containers.

import { dns1123LabelFaults, portNameFaults } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import { checkPort, protocols } from '../../validation.js'
import type { Container, ContainerPort, EphemeralContainer, PodSpec } from '../pod-spec.js'
import { checkEnvironment } from './environment.js'
import { checkHandlers } from './handlers.js'
import { checkMounts, type KnownVolumes } from './mounts.js'
import { checkContainerResources } from './resources.js'
import { checkSecurityContext } from './security.js'

export interface ContainerContext {
  readonly spec: PodSpec
  readonly volumes: KnownVolumes
  readonly claims: ReadonlySet<string> | undefined
}

export function checkContainers(faults: Faults, context: ContainerContext): void {
  const { containers } = context.spec
  if (containers.length === 0) return faults.required('containers')
  faults.each('containers', containers, checkRegular, context)
  if (containers.length > 1) {
    const names = new Set<string>()
    containers.forEach(({ name }, index) => {
      if (names.has(name)) faults.duplicate(`containers[${index}].name`, name)
      names.add(name)
    })
  }
  checkHostPorts(faults, 'containers', containers)
}

function checkRegular(faults: Faults, container: Container, context: ContainerContext): void {
  checkCommon(faults, container, context)
  checkHandlers(faults, container, context.spec)
  if (faults.gates.has('ContainerRestartRules')) checkRestarts(faults, container)
  else if (container.restartPolicy !== undefined) faults.forbidden('restartPolicy', 'may not be set for non-init containers')
}

const restartPolicies = ['Always', 'Never', 'OnFailure']
const policyNeeded = 'must specify restartPolicy when restart rules are used'
const restartRulesMax = 20
const exitCodesMax = 255

function checkRestarts(faults: Faults, { restartPolicy, restartPolicyRules: rules = [] }: Container): void {
  if (restartPolicy === undefined) {
    if (rules.length === 0) return
    faults.required('restartPolicy', policyNeeded)
  } else faults.oneOfGiven('restartPolicy', restartPolicy, restartPolicies)
  checkCount(faults, 'restartPolicyRules', rules.length, restartRulesMax)
  const actions = faults.gates.has('RestartAllContainersOnContainerExits') ? ['Restart', 'RestartAllContainers'] : ['Restart']
  faults.each('restartPolicyRules', rules, (_faults, { action = '', exitCodes }) => {
    faults.oneOfGiven('action', action, actions)
    if (exitCodes === undefined) return faults.required('exitCodes', 'must be specified')
    faults.oneOfGiven('exitCodes.operator', exitCodes.operator ?? '', ['In', 'NotIn'])
    checkCount(faults, 'exitCodes.values', exitCodes.values?.length ?? 0, exitCodesMax)
  })
}

function checkCount(faults: Faults, name: string, count: number, max: number): void {
  if (count <= max) return
  if (faults.gates.has('PodErrorsReworded')) faults.tooMany(name, count, max)
  else faults.tooLong(name, max)
}

export function checkInitContainers(faults: Faults, context: ContainerContext): void {
  const { initContainers, containers } = context.spec
  if (initContainers === undefined || initContainers.length === 0) return
  const taken = new Set(containers.map(container => container.name))
  faults.each('initContainers', initContainers, (_faults, container) => {
    checkInit(faults, container, context)
    if (taken.has(container.name)) faults.duplicate('name', container.name)
    if (container.name) taken.add(container.name)
  })
  // Init containers run one after another, so host ports can conflict only within one container.
  for (const container of initContainers) checkHostPorts(faults, 'initContainers', [container])
}

function checkInit(faults: Faults, container: Container, context: ContainerContext): void {
  checkCommon(faults, container, context)
  const { restartPolicy, restartPolicyRules: rules = [] } = container
  if (restartPolicy === 'Always') {
    const why = 'restartPolicyRules are not allowed for init containers with restart policy Always'
    if (faults.gates.has('RestartAllContainersOnContainerExits')) checkRestarts(faults, container)
    else if (rules.length > 0) faults.forbidden('restartPolicyRules', why)
  } else if (restartPolicy !== undefined) {
    if (faults.gates.has('ContainerRestartRules')) checkRestarts(faults, container)
    else faults.notSupported('restartPolicy', restartPolicy, ['Always'])
  } else if (rules.length > 0 && faults.gates.has('InitRestartRulesNeedPolicy')) faults.required('restartPolicy', policyNeeded)
  if (restartPolicy === 'Always') return checkHandlers(faults, container, context.spec)
  for (const name of ['lifecycle', 'livenessProbe', 'readinessProbe', 'startupProbe'] as const) {
    if (container[name] === undefined) continue
    faults.forbidden(name, 'may not be set for init containers without restartPolicy=Always')
  }
  if (!faults.gates.has('InitContainerResizeNeverRestarts')) return
  faults.each('resizePolicy', container.resizePolicy, (_faults, { restartPolicy: policy }) => {
    if (policy === 'RestartContainer')
      faults.invalid('restartPolicy', policy, "must not be set to 'RestartContainer' for non-sidecar initContainers")
  })
}

// Ephemeral containers are for debugging, so they may not have fields that would make the pod depend on them.
const notOfEphemeral = [
  'lifecycle',
  'livenessProbe',
  'ports',
  'readinessProbe',
  'resizePolicy',
  'resources',
  'restartPolicy',
  'restartPolicyRules',
  'startupProbe'
] as const

export function checkEphemeralContainers(faults: Faults, context: ContainerContext): void {
  const { ephemeralContainers, initContainers = [], containers } = context.spec
  if (ephemeralContainers === undefined) return
  const others = new Set([...containers, ...initContainers].map(container => container.name))
  const taken = new Set(others)
  faults.each('ephemeralContainers', ephemeralContainers, (_faults, container) => {
    checkCommon(faults, container, context)
    checkImageText(faults, container)
    if (taken.has(container.name)) faults.duplicate('name', container.name ?? '')
    taken.add(container.name)
    checkEphemeral(faults, container, others)
  })
}

function checkEphemeral(faults: Faults, container: EphemeralContainer, others: ReadonlySet<string>): void {
  const detail = 'cannot be set for an Ephemeral Container'
  const { targetContainerName } = container
  if (targetContainerName && !others.has(targetContainerName)) faults.notFound('targetContainerName', targetContainerName)
  for (const name of notOfEphemeral) {
    const value = container[name]
    const isEmpty = value === undefined || (name === 'resources' && Object.keys(value).length === 0)
    if (!isEmpty) faults.forbidden(name, detail)
  }
  container.volumeMounts?.forEach((mount, index) => {
    if (mount.subPath) faults.forbidden(`volumeMounts[${index}].subPath`, detail)
    if (mount.subPathExpr) faults.forbidden(`volumeMounts[${index}].subPathExpr`, detail)
  })
}

/** Applies only to pods. A template may have ` ` as a placeholder for an image that is filled in later. */
export function checkImageText(faults: Faults, { image = '' }: Container): void {
  if (image !== image.trim()) faults.invalid('image', image, 'must not have leading or trailing whitespace')
}

const messagePolicies = ['File', 'FallbackToLogsOnError']
const pullPolicies = ['Always', 'IfNotPresent', 'Never']

function checkCommon(faults: Faults, container: Container, { spec, volumes, claims }: ContainerContext): void {
  faults.matchNeeded('name', container.name, dns1123LabelFaults)
  faults.needs('image', container.image)
  faults.oneOf('terminationMessagePolicy', container.terminationMessagePolicy, messagePolicies)
  checkPorts(faults, container.ports)
  checkEnvironment(faults, container)
  checkMounts(faults, container, volumes)
  checkPullPolicy(faults, 'imagePullPolicy', container.imagePullPolicy)
  faults.within('resources', container.resources, checkContainerResources, claims)
  if (container.resizePolicy !== undefined) checkResizePolicy(faults, container.resizePolicy, spec.restartPolicy)
  faults.within('securityContext', container.securityContext, checkSecurityContext, spec.hostUsers ?? true)
}

export const checkPullPolicy = (faults: Faults, name: string, policy: string | undefined): void => faults.oneOf(name, policy, pullPolicies)

function checkPorts(faults: Faults, ports: readonly ContainerPort[] | undefined): void {
  if (ports === undefined || ports.length === 0) return
  const names = ports.length > 1 ? new Set<string>() : undefined
  faults.enter('ports')
  for (let index = 0; index < ports.length; index++) {
    const port = ports[index] as ContainerPort
    faults.enter(index)
    if (port.name) {
      const wrong = portNameFaults(port.name)
      for (const fault of wrong) faults.invalid('name', port.name, fault)
      if (wrong.length === 0 && names?.has(port.name)) faults.duplicate('name', port.name)
      names?.add(port.name)
    }
    if (!port.containerPort) faults.required('containerPort')
    else checkPort(faults, 'containerPort', port.containerPort)
    if (port.hostPort) checkPort(faults, 'hostPort', port.hostPort)
    faults.oneOf('protocol', port.protocol, protocols)
    faults.leave()
  }
  faults.leave()
}

function checkHostPorts(faults: Faults, list: string, containers: readonly Container[]): void {
  let seen: Set<string> | undefined
  for (let index = 0; index < containers.length; index++) {
    const ports = containers[index]?.ports ?? []
    for (let place = 0; place < ports.length; place++) {
      const { hostPort, protocol, hostIP = '' } = ports[place] as ContainerPort
      if (!hostPort) continue
      const key = `${protocol}/${hostIP}/${hostPort}`
      seen ??= new Set()
      if (seen.has(key)) faults.duplicate(`${list}[${index}].ports[${place}].hostPort`, key)
      seen.add(key)
    }
  }
}

const resizable = ['cpu', 'memory']
const resizePolicies = ['NotRequired', 'RestartContainer']

function checkResizePolicy(faults: Faults, list: NonNullable<Container['resizePolicy']>, restartPolicy: string | undefined): void {
  const seen = new Set<string>()
  list.forEach(({ resourceName, restartPolicy: policy }, index) => {
    if (seen.has(resourceName)) faults.duplicate(`resizePolicy[${index}]`, resourceName)
    seen.add(resourceName)
    faults.oneOf('resizePolicy', resourceName, resizable)
    faults.oneOf('resizePolicy', policy, resizePolicies)
    if (restartPolicy !== 'Never' || policy === 'NotRequired') return
    const whose = faults.gates.has('PodErrorsReworded') ? 'pod ' : ''
    faults.invalid('resizePolicy', policy, `must be 'NotRequired' when ${whose}\`restartPolicy\` is 'Never'`)
  })
}
