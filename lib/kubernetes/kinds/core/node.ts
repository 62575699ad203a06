// Defines the Node kind, which describes a machine that runs pods. Its kubelet and the node lifecycle controller keep
// it up to date.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  checkJsonObject,
  column,
  type FieldError,
  field,
  findCondition,
  formatQuantity,
  type Json,
  labelValueErrors,
  nameColumn,
  parseQuantity,
  qualifiedNameErrors,
  wideColumn
} from '../../object/index.js'
import { defineKind, keepAllButStatus, statusSubresource } from '../define-kind.js'
import { FieldValidator, nonNegativeMessage } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkCidr, checkFamilies } from '../validation.js'
import { WarningCollector } from '../warnings.js'
import { roundResources } from './pod-defaults.js'
import type { ResourceList } from './pod-spec-interfaces.js'
import { taintEffects } from './pod-spec-validation/scheduling.js'

export interface Node extends ApiObject {
  spec?: NodeSpec
  status?: NodeStatus
}

export interface NodeSpec {
  configSource?: Json
  externalID?: string
  podCIDR?: string
  podCIDRs?: string[]
  providerID?: string
  taints?: Taint[]
  unschedulable?: boolean
}

export interface Taint {
  effect: string // NoSchedule, PreferNoSchedule, NoExecute
  key: string
  timeAdded?: string
  value?: string
}

export interface NodeStatus {
  addresses?: { address: string; type: string }[]
  allocatable?: ResourceList
  capacity?: ResourceList
  conditions?: Condition[]
  config?: unknown
  daemonEndpoints?: { kubeletEndpoint?: { Port: number } }
  declaredFeatures?: string[]
  features?: { supplementalGroupsPolicy?: boolean }
  images?: { names?: string[]; sizeBytes?: number }[]
  nodeInfo?: NodeSystemInfo
  phase?: string
  runtimeHandlers?: { name?: string; features?: { recursiveReadOnlyMounts?: boolean; userNamespaces?: boolean } }[]
  volumesAttached?: { devicePath: string; name: string }[]
  volumesInUse?: string[]
}

export interface NodeSystemInfo {
  architecture: string
  bootID: string
  containerRuntimeVersion: string
  kernelVersion: string
  kubeProxyVersion: string
  kubeletVersion: string
  machineID: string
  operatingSystem: string
  osImage: string
  runningInUserNamespace?: boolean
  swap?: { capacity?: number }
  systemUUID: string
}

export const nodeKind: Kind<Node> = defineKind<Node>({
  ...names.nodes,
  subresources: [
    { name: 'proxy', kind: 'NodeProxyOptions', verbs: ['create', 'delete', 'get', 'patch', 'update'] },
    statusSubresource('Node')
  ],
  defaults: node => {
    node.spec ??= {}
    const { podCIDR } = node.spec
    if (podCIDR && node.spec.podCIDRs?.[0] !== podCIDR) node.spec.podCIDRs = [podCIDR]
    else if (node.spec.podCIDRs?.[0]) node.spec.podCIDR = node.spec.podCIDRs[0]
    node.status ??= {}
    node.status.daemonEndpoints ??= { kubeletEndpoint: { Port: 0 } }
    if (node.status.capacity !== undefined) {
      roundResources(node.status.capacity)
      node.status.allocatable ??= { ...node.status.capacity }
    }
    if (node.status.allocatable !== undefined) roundResources(node.status.allocatable)
  },
  // The status is not reset on create, because a kubelet registers its node together with the status.
  prepareForCreate: node => {
    delete node.spec?.configSource // Dynamic kubelet configuration has been removed from Kubernetes.
    delete node.status?.config
  },
  prepareForUpdate: (node, old) => {
    if (old.spec?.configSource === undefined) delete node.spec?.configSource
    node.status = old.status ?? {}
  },
  prepareForStatusUpdate: (node, old) => {
    keepAllButStatus(node, old)
    if (old.status?.config === undefined) delete node.status?.config
  },
  validate: validateNode,
  validateNew: validateSwap,
  validateUpdate: (node, old, gates) => [...validateSwap(node), ...validateNodeUpdate(node, old, gates)],
  validateStatusUpdate: (node, _old, gates) => validateNode(node, gates),
  warnings: nodeWarnings,
  selectableFields: ['spec.unschedulable'],
  fields: node => ({ 'spec.unschedulable': String(node.spec?.unschedulable ?? false) }),
  columns: [
    nameColumn,
    column('Status', 'The status of the node'),
    column('Roles', 'The roles of the node'),
    ageColumn,
    column('Version', 'The version the kubelet reports.'),
    wideColumn('Internal-IP', 'The address of the node within the cluster.'),
    wideColumn('External-IP', 'The address of the node from outside.'),
    wideColumn('OS-Image', 'The operating system the node reports.'),
    wideColumn('Kernel-Version', 'The kernel version the node reports.'),
    wideColumn('Container-Runtime', 'The container runtime and version the node reports.')
  ],
  cells: (node, nowMs, gates) => {
    const info = node.status?.nodeInfo
    const address = (type: string): string =>
      node.status?.addresses?.find(entry => entry.type === type)?.address ?? '<none>'
    return [
      node.metadata.name ?? '',
      nodeStatus(node),
      nodeRoles(node),
      age(node.metadata.creationTimestamp, nowMs),
      info?.kubeletVersion ?? '',
      address('InternalIP'),
      address('ExternalIP'),
      info?.osImage || '<unknown>',
      (info?.kernelVersion || '<unknown>') +
        (info?.architecture && gates?.has('1.36') ? ` (${info.architecture})` : ''),
      info?.containerRuntimeVersion || '<unknown>'
    ]
  }
})

function nodeStatus(node: Node): string {
  const ready = findCondition(node.status?.conditions, 'Ready')
  const text = ready === undefined ? 'Unknown' : ready.status === 'True' ? 'Ready' : 'NotReady'
  return node.spec?.unschedulable === true ? `${text},SchedulingDisabled` : text
}

function nodeRoles(node: Node): string {
  const prefix = 'node-role.kubernetes.io/'
  const roles = Object.entries(node.metadata.labels ?? {}).flatMap(([key, value]) => {
    if (key.startsWith(prefix) && key.length > prefix.length) return [key.slice(prefix.length)]
    return key === 'kubernetes.io/role' && value !== '' ? [value] : []
  })
  return [...new Set(roles)].sort().join(',') || '<none>'
}

function validateNode({ metadata, spec = {}, status = {} }: Node, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const avoided = metadata.annotations?.[avoidAnnotation]
  if (avoided) validator.within('metadata.annotations', avoided, checkAvoidedPods)
  // Upstream reports errors in taints under the path `metadata.taints`.
  if (spec.taints !== undefined) checkTaints(validator, spec.taints)
  validator.enter('status')
  for (const list of ['capacity', 'allocatable'] as const) checkAmounts(validator, list, status[list])
  validator.each('declaredFeatures', status.declaredFeatures, checkFeature, status)
  validator.leave()
  if (spec.podCIDRs !== undefined) {
    validator.each('spec.podCIDRs', spec.podCIDRs, (_validator, range) => checkCidr(validator, '', range))
    checkFamilies(validator, 'spec.podCIDRs', spec.podCIDRs, 'CIDR')
  }
  const addresses = new Set<string>()
  status.addresses?.forEach(({ type, address }, index) => {
    const key = `${type} ${address}`
    if (addresses.has(key)) validator.duplicate(`status.addresses[${index}]`, { Type: type, Address: address })
    addresses.add(key)
  })
  return validator.errors
}

const featureLengthMax = 253
const featureRule =
  "must start with an UpperCamelCase segment, with subsequent segments separated by '/' (e.g., MyFeature or MyFeature/mySubFeature), " +
  'and contain only alphanumeric characters and slashes'

function checkFeature(validator: FieldValidator, name: string, { declaredFeatures }: NodeStatus, index: number): void {
  const previous = declaredFeatures?.[index - 1]
  if (previous === name) validator.duplicate('', name)
  else if (previous !== undefined && previous > name) validator.invalid('', name, 'list must be sorted alphabetically')
  const isLong = name.length > featureLengthMax
  if (!isLong && /^[A-Z][a-zA-Z\d]*(\/[a-zA-Z][a-zA-Z\d]*)*$/.test(name)) return
  const rule = isLong ? `must be no more than ${featureLengthMax} characters` : featureRule
  validator.invalid('', name, `invalid feature name ${field.quote(name)}: ${rule}`)
}

/** Upstream checks this on every write except a status update. */
function validateSwap({ status }: Node): readonly FieldError[] {
  const capacity = status?.nodeInfo?.swap?.capacity ?? 1
  return capacity > 0 ? [] : [field.invalid('metadata.nodeSwapStatus.capacity', capacity, 'must be greater than zero')]
}

const avoidAnnotation = 'scheduler.alpha.kubernetes.io/preferAvoidPods'

type AvoidedPods = {
  preferAvoidPods?: ({ podSignature?: { podController?: { controller?: boolean } } } | null)[]
} | null

/** The annotation must be JSON, and each entry must refer to a controller. */
function checkAvoidedPods(validator: FieldValidator, text: string): void {
  let entries: NonNullable<AvoidedPods>['preferAvoidPods']
  try {
    entries = (JSON.parse(text) as AvoidedPods)?.preferAvoidPods ?? []
  } catch {
    return validator.invalid('AvoidPods', avoidAnnotation, checkJsonObject(text) ?? 'must be JSON')
  }
  if (!Array.isArray(entries)) return validator.invalid('AvoidPods', avoidAnnotation, 'preferAvoidPods must be a list')
  entries.forEach((entry, index) => {
    const path = `${avoidAnnotation}[${index}].PodSignature`
    const owner = entry?.podSignature?.podController
    if (!owner) validator.required(path)
    else if (owner.controller !== true)
      validator.invalid(`${path}.PodController.Controller`, false, 'must point to a controller')
  })
}

function checkTaints(validator: FieldValidator, taints: readonly Taint[]): void {
  const pairs = new Set<string>()
  validator.each('metadata.taints', taints, (_validator, { key = '', value = '', effect = '', timeAdded }) => {
    validator.match('key', key, qualifiedNameErrors)
    const errors = labelValueErrors(value)
    if (errors.length > 0) validator.invalid('value', value, errors.join(';'))
    validator.oneOf('effect', effect, taintEffects)
    const pair = `${key}:${effect}`
    if (pairs.has(pair)) {
      // Upstream's error message prints its internal type, with Go field names.
      const displayed = { Key: key, Value: value, Effect: effect, TimeAdded: timeAdded ?? null }
      validator.duplicate('', displayed, 'taints must be unique by key and effect pair')
    }
    pairs.add(pair)
  })
}

/** Quantities must not be negative, and those of extended resources must be integers. */
function checkAmounts(validator: FieldValidator, list: string, amounts: ResourceList | undefined): void {
  for (const name in amounts) {
    const text = amounts[name] as string
    const isDevice = name.includes('/') && !name.includes('kubernetes.io/')
    if (!text.startsWith('-') && !(isDevice && text.endsWith('m'))) continue
    const parsed = parseQuantity(text)
    if (!parsed.ok) continue
    const displayed = formatQuantity(parsed.quantity)
    if (parsed.quantity.nano < 0n) validator.invalid(`${list}.${name}`, displayed, nonNegativeMessage)
    if (isDevice && parsed.quantity.nano % 1_000_000_000n !== 0n)
      validator.invalid(`${list}.${name}`, displayed, 'must be an integer')
  }
}

function validateNodeUpdate({ spec = {} }: Node, { spec: old = {} }: Node, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const before = old.podCIDRs ?? []
  if (before.length > 0 && before.join() !== (spec.podCIDRs ?? []).join()) {
    validator.forbidden('podCIDRs', 'node updates may not change podCIDR except from "" to valid')
  }
  if (old.providerID && old.providerID !== spec.providerID) {
    if (gates?.has('NodeProviderIDSetOnce'))
      validator.invalid('providerID', null, `field cannot be ${spec.providerID ? 'modified' : 'cleared'} once set`)
    else validator.forbidden('providerID', 'node updates may not change providerID except from "" to valid')
  }
  if ((old.externalID ?? '') !== (spec.externalID ?? '')) validator.forbidden('externalID', 'may not be updated')
  return validator.errors
}

function nodeWarnings({ spec = {} }: Node): readonly string[] {
  const warnings = new WarningCollector('spec')
  if (spec.configSource !== undefined) warnings.warn('configSource', 'the feature is removed')
  if (spec.externalID) warnings.warn('externalID', 'this field is deprecated, and is unused by Kubernetes')
  warnings.checkCidrs('podCIDRs', spec.podCIDRs)
  return warnings.messages
}
