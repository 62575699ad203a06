// Defines the NetworkPolicy kind, which restricts the traffic to and from a set of pods.

import { isInRange, parseCidr } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  type FieldError,
  formatLabelSelector,
  type IntOrString,
  type LabelSelector,
  nameColumn,
  portFaults,
  portNameFaults
} from '../../object/index.js'
import { defineKind, specChanged } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkCidr } from '../validation.js'
import { Warnings } from '../warnings.js'

export interface NetworkPolicy extends ApiObject {
  spec: NetworkPolicySpec
}

export interface NetworkPolicySpec {
  egress?: { ports?: NetworkPolicyPort[]; to?: NetworkPolicyPeer[] }[]
  ingress?: { ports?: NetworkPolicyPort[]; from?: NetworkPolicyPeer[] }[]
  podSelector?: LabelSelector
  policyTypes?: string[] // Egress, Ingress
}

export interface NetworkPolicyPort {
  endPort?: number
  port?: IntOrString
  protocol?: string
}

export interface NetworkPolicyPeer {
  ipBlock?: { cidr?: string; except?: string[] }
  namespaceSelector?: LabelSelector
  podSelector?: LabelSelector
}

export const networkPolicyKind: Kind<NetworkPolicy> = defineKind<NetworkPolicy>({
  ...names.networkPolicies,
  defaults: defaultPolicy,
  generationChanged: specChanged,
  validate: validatePolicy,
  warnings: ({ spec }, _old, gates) => {
    const warnings = new Warnings('spec')
    const warnOfPeer = (_warnings: Warnings, { ipBlock }: NetworkPolicyPeer): void => {
      if (ipBlock?.cidr !== undefined) warnings.range('ipBlock.cidr', ipBlock.cidr, gates)
      warnings.ranges('ipBlock.except', ipBlock?.except, gates)
    }
    warnings.each('ingress', spec.ingress, (_warnings, { from }) => warnings.each('from', from, warnOfPeer))
    warnings.each('egress', spec.egress, (_warnings, { to }) => warnings.each('to', to, warnOfPeer))
    return warnings.texts
  },
  columns: [nameColumn, column('Pod-Selector', 'The pods it is about.'), ageColumn],
  cells: ({ metadata, spec }, nowMs) => [
    metadata.name ?? '',
    formatLabelSelector(spec.podSelector ?? {}),
    age(metadata.creationTimestamp, nowMs)
  ]
})

function defaultPolicy(policy: NetworkPolicy): void {
  policy.spec ??= {}
  const { spec } = policy
  spec.podSelector ??= {}
  for (const { ports } of [...(spec.ingress ?? []), ...(spec.egress ?? [])]) for (const port of ports ?? []) port.protocol ??= 'TCP'
  if ((spec.policyTypes ?? []).length === 0) spec.policyTypes = (spec.egress ?? []).length > 0 ? ['Ingress', 'Egress'] : ['Ingress']
}

const protocols = ['TCP', 'UDP', 'SCTP']
const policyTypes = ['Ingress', 'Egress']

function validatePolicy({ spec }: NetworkPolicy, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  faults.labelSelector('podSelector', spec.podSelector)
  faults.each('ingress', spec.ingress, (_faults, { ports, from }) => {
    faults.each('ports', ports, checkPolicyPort)
    faults.each('from', from, checkPeer)
  })
  faults.each('egress', spec.egress, (_faults, { ports, to }) => {
    faults.each('ports', ports, checkPolicyPort)
    faults.each('to', to, checkPeer)
  })
  const { policyTypes: types = [] } = spec
  if (types.length > policyTypes.length) faults.invalid('policyTypes', types, 'may not specify more than two policyTypes')
  else for (const [index, type] of types.entries()) faults.oneOfGiven(`policyTypes[${index}]`, type, policyTypes)
  return faults.errors
}

function checkPolicyPort(faults: Faults, { protocol, port, endPort }: NetworkPolicyPort): void {
  faults.oneOfGiven('protocol', protocol, protocols)
  if (typeof port === 'number') {
    for (const fault of portFaults(port)) faults.invalid('port', port, fault)
    if (endPort === undefined) return
    const shown = faults.gates.has('EndPortShownInError') ? endPort : port
    if (endPort < port) faults.invalid('endPort', shown, 'must be greater than or equal to `port`')
    for (const fault of portFaults(endPort)) faults.invalid('endPort', endPort, fault)
    return
  }
  if (endPort !== undefined) {
    faults.invalid('endPort', endPort, `may not be specified when \`port\` is ${port === undefined ? 'not specified' : 'non-numeric'}`)
  }
  if (port !== undefined) faults.match('port', port, portNameFaults)
}

function checkPeer(faults: Faults, { podSelector, namespaceSelector, ipBlock }: NetworkPolicyPeer): void {
  faults.labelSelector('podSelector', podSelector)
  faults.labelSelector('namespaceSelector', namespaceSelector)
  faults.within('ipBlock', ipBlock, checkBlock)
  const hasSelector = podSelector !== undefined || namespaceSelector !== undefined
  if (!hasSelector && ipBlock === undefined) faults.required('', 'must specify a peer')
  if (hasSelector && ipBlock !== undefined) faults.forbidden('', 'may not specify both ipBlock and another peer')
}

function checkBlock(faults: Faults, { cidr = '', except }: NonNullable<NetworkPolicyPeer['ipBlock']>): void {
  if (cidr === '') return faults.required('cidr')
  checkCidr(faults, 'cidr', cidr)
  const network = parseCidr(cidr)
  if (network === undefined) return
  faults.each('except', except, (_faults, range) => {
    checkCidr(faults, '', range)
    const part = parseCidr(range)
    if (part === undefined) return
    const isWithin = part.family === network.family && isInRange(network, part.address) && part.bits > network.bits
    if (!isWithin) faults.invalid('', range, 'must be a strict subset of `cidr`')
  })
}
