// Validates regular, init and ephemeral containers.

import { dns1123LabelErrors, portNameErrors } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import { checkPort, protocols } from '../../validation.js'
import type { Container, ContainerPort, EphemeralContainer, PodSpec } from '../pod-spec-interfaces.js'
import { checkEnvironment } from './environment.js'
import { checkMounts, type ValidVolumes } from './mounts.js'
import { checkHandlers } from './probes-and-hooks.js'
import { checkContainerResources } from './resources.js'
import { checkSecurityContext } from './security.js'

export interface ContainerContext {
  readonly spec: PodSpec
  readonly volumes: ValidVolumes
  readonly claims: ReadonlySet<string> | undefined
}

export function checkContainers(validator: FieldValidator, context: ContainerContext): void {
  const { containers } = context.spec
  if (containers.length === 0) return validator.required('containers')
  validator.each('containers', containers, checkRegular, context)
  if (containers.length > 1) {
    const names = new Set<string>()
    containers.forEach(({ name }, index) => {
      if (names.has(name)) validator.duplicate(`containers[${index}].name`, name)
      names.add(name)
    })
  }
  checkHostPorts(validator, 'containers', containers)
}

function checkRegular(validator: FieldValidator, container: Container, context: ContainerContext): void {
  checkCommon(validator, container, context)
  checkHandlers(validator, container, context.spec)
  if (validator.gates.has('ContainerRestartRules')) checkRestarts(validator, container)
  else if (container.restartPolicy !== undefined)
    validator.forbidden('restartPolicy', 'may not be set for non-init containers')
}

const restartPolicies = ['Always', 'Never', 'OnFailure']
const policyRequiredMessage = 'must specify restartPolicy when restart rules are used'
const restartRulesMax = 20
const exitCodesMax = 255

function checkRestarts(validator: FieldValidator, { restartPolicy, restartPolicyRules: rules = [] }: Container): void {
  if (restartPolicy === undefined) {
    if (rules.length === 0) return
    validator.required('restartPolicy', policyRequiredMessage)
  } else validator.oneOfIfSet('restartPolicy', restartPolicy, restartPolicies)
  checkCount(validator, 'restartPolicyRules', rules.length, restartRulesMax)
  const actions = validator.gates.has('RestartAllContainersOnContainerExits')
    ? ['Restart', 'RestartAllContainers']
    : ['Restart']
  validator.each('restartPolicyRules', rules, (_validator, { action = '', exitCodes }) => {
    validator.oneOfIfSet('action', action, actions)
    if (exitCodes === undefined) return validator.required('exitCodes', 'must be specified')
    validator.oneOfIfSet('exitCodes.operator', exitCodes.operator ?? '', ['In', 'NotIn'])
    checkCount(validator, 'exitCodes.values', exitCodes.values?.length ?? 0, exitCodesMax)
  })
}

function checkCount(validator: FieldValidator, name: string, count: number, max: number): void {
  if (count <= max) return
  if (validator.gates.has('PodErrorsReworded')) validator.tooMany(name, count, max)
  else validator.tooLong(name, max)
}

export function checkInitContainers(validator: FieldValidator, context: ContainerContext): void {
  const { initContainers, containers } = context.spec
  if (initContainers === undefined || initContainers.length === 0) return
  const usedNames = new Set(containers.map(container => container.name))
  validator.each('initContainers', initContainers, (_validator, container) => {
    checkInit(validator, container, context)
    if (usedNames.has(container.name)) validator.duplicate('name', container.name)
    if (container.name) usedNames.add(container.name)
  })
  // Init containers run one after another, so host ports can conflict only within one container.
  for (const container of initContainers) checkHostPorts(validator, 'initContainers', [container])
}

function checkInit(validator: FieldValidator, container: Container, context: ContainerContext): void {
  checkCommon(validator, container, context)
  const { restartPolicy, restartPolicyRules: rules = [] } = container
  if (restartPolicy === 'Always') {
    const message = 'restartPolicyRules are not allowed for init containers with restart policy Always'
    if (validator.gates.has('RestartAllContainersOnContainerExits')) checkRestarts(validator, container)
    else if (rules.length > 0) validator.forbidden('restartPolicyRules', message)
  } else if (restartPolicy !== undefined) {
    if (validator.gates.has('ContainerRestartRules')) checkRestarts(validator, container)
    else validator.notSupported('restartPolicy', restartPolicy, ['Always'])
  } else if (rules.length > 0 && validator.gates.has('InitRestartRulesNeedPolicy'))
    validator.required('restartPolicy', policyRequiredMessage)
  if (restartPolicy === 'Always') return checkHandlers(validator, container, context.spec)
  for (const name of ['lifecycle', 'livenessProbe', 'readinessProbe', 'startupProbe'] as const) {
    if (container[name] === undefined) continue
    validator.forbidden(name, 'may not be set for init containers without restartPolicy=Always')
  }
  if (!validator.gates.has('InitContainerResizeNeverRestarts')) return
  validator.each('resizePolicy', container.resizePolicy, (_validator, { restartPolicy: policy }) => {
    if (policy === 'RestartContainer')
      validator.invalid('restartPolicy', policy, "must not be set to 'RestartContainer' for non-sidecar initContainers")
  })
}

// Ephemeral containers are for debugging, so they may not have fields that would make the pod depend on them.
const forbiddenEphemeralFields = [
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

export function checkEphemeralContainers(validator: FieldValidator, context: ContainerContext): void {
  const { ephemeralContainers, initContainers = [], containers } = context.spec
  if (ephemeralContainers === undefined) return
  const others = new Set([...containers, ...initContainers].map(container => container.name))
  const usedNames = new Set(others)
  validator.each('ephemeralContainers', ephemeralContainers, (_validator, container) => {
    checkCommon(validator, container, context)
    checkImageWhitespace(validator, container)
    if (usedNames.has(container.name)) validator.duplicate('name', container.name ?? '')
    usedNames.add(container.name)
    checkEphemeral(validator, container, others)
  })
}

function checkEphemeral(validator: FieldValidator, container: EphemeralContainer, others: ReadonlySet<string>): void {
  const detail = 'cannot be set for an Ephemeral Container'
  const { targetContainerName } = container
  if (targetContainerName && !others.has(targetContainerName))
    validator.notFound('targetContainerName', targetContainerName)
  for (const name of forbiddenEphemeralFields) {
    const value = container[name]
    const isEmpty = value === undefined || (name === 'resources' && Object.keys(value).length === 0)
    if (!isEmpty) validator.forbidden(name, detail)
  }
  container.volumeMounts?.forEach((mount, index) => {
    if (mount.subPath) validator.forbidden(`volumeMounts[${index}].subPath`, detail)
    if (mount.subPathExpr) validator.forbidden(`volumeMounts[${index}].subPathExpr`, detail)
  })
}

/** Applies only to pods. A template may have ` ` as a placeholder for an image that is filled in later. */
export function checkImageWhitespace(validator: FieldValidator, { image = '' }: Container): void {
  if (image !== image.trim()) validator.invalid('image', image, 'must not have leading or trailing whitespace')
}

const messagePolicies = ['File', 'FallbackToLogsOnError']
const pullPolicies = ['Always', 'IfNotPresent', 'Never']

function checkCommon(
  validator: FieldValidator,
  container: Container,
  { spec, volumes, claims }: ContainerContext
): void {
  validator.matchRequired('name', container.name, dns1123LabelErrors)
  validator.requireNonEmpty('image', container.image)
  validator.oneOf('terminationMessagePolicy', container.terminationMessagePolicy, messagePolicies)
  checkPorts(validator, container.ports)
  checkEnvironment(validator, container)
  checkMounts(validator, container, volumes)
  checkPullPolicy(validator, 'imagePullPolicy', container.imagePullPolicy)
  validator.within('resources', container.resources, checkContainerResources, claims)
  if (container.resizePolicy !== undefined) checkResizePolicy(validator, container.resizePolicy, spec.restartPolicy)
  validator.within('securityContext', container.securityContext, checkSecurityContext, spec.hostUsers ?? true)
}

export const checkPullPolicy = (validator: FieldValidator, name: string, policy: string | undefined): void =>
  validator.oneOf(name, policy, pullPolicies)

function checkPorts(validator: FieldValidator, ports: readonly ContainerPort[] | undefined): void {
  if (ports === undefined || ports.length === 0) return
  const names = ports.length > 1 ? new Set<string>() : undefined
  validator.enter('ports')
  for (let index = 0; index < ports.length; index++) {
    const port = ports[index] as ContainerPort
    validator.enter(index)
    if (port.name) {
      const errors = portNameErrors(port.name)
      for (const message of errors) validator.invalid('name', port.name, message)
      if (errors.length === 0 && names?.has(port.name)) validator.duplicate('name', port.name)
      names?.add(port.name)
    }
    if (!port.containerPort) validator.required('containerPort')
    else checkPort(validator, 'containerPort', port.containerPort)
    if (port.hostPort) checkPort(validator, 'hostPort', port.hostPort)
    validator.oneOf('protocol', port.protocol, protocols)
    validator.leave()
  }
  validator.leave()
}

function checkHostPorts(validator: FieldValidator, list: string, containers: readonly Container[]): void {
  let seen: Set<string> | undefined
  for (let index = 0; index < containers.length; index++) {
    const ports = containers[index]?.ports ?? []
    for (let portIndex = 0; portIndex < ports.length; portIndex++) {
      const { hostPort, protocol, hostIP = '' } = ports[portIndex] as ContainerPort
      if (!hostPort) continue
      const key = `${protocol}/${hostIP}/${hostPort}`
      seen ??= new Set()
      if (seen.has(key)) validator.duplicate(`${list}[${index}].ports[${portIndex}].hostPort`, key)
      seen.add(key)
    }
  }
}

const resizable = ['cpu', 'memory']
const resizePolicies = ['NotRequired', 'RestartContainer']

function checkResizePolicy(
  validator: FieldValidator,
  list: NonNullable<Container['resizePolicy']>,
  restartPolicy: string | undefined
): void {
  const seen = new Set<string>()
  list.forEach(({ resourceName, restartPolicy: policy }, index) => {
    if (seen.has(resourceName)) validator.duplicate(`resizePolicy[${index}]`, resourceName)
    seen.add(resourceName)
    validator.oneOf('resizePolicy', resourceName, resizable)
    validator.oneOf('resizePolicy', policy, resizePolicies)
    if (restartPolicy !== 'Never' || policy === 'NotRequired') return
    const qualifier = validator.gates.has('PodErrorsReworded') ? 'pod ' : ''
    validator.invalid('resizePolicy', policy, `must be 'NotRequired' when ${qualifier}\`restartPolicy\` is 'Never'`)
  })
}
