// Defines the NetworkPolicy kind, which restricts the traffic to and from a set of pods.

import { isInRange, parseCidr } from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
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
  portNameErrors,
  portNumberErrors
} from '../../object/index.js'
import { defineKind, specChanged } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkCidr } from '../validation.js'
import { WarningCollector } from '../warnings.js'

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
    const warnings = new WarningCollector('spec')
    const warnOfPeer = (_warnings: WarningCollector, { ipBlock }: NetworkPolicyPeer): void => {
      if (ipBlock?.cidr !== undefined) warnings.checkCidr('ipBlock.cidr', ipBlock.cidr, gates)
      warnings.checkCidrs('ipBlock.except', ipBlock?.except, gates)
    }
    warnings.each('ingress', spec.ingress, (_warnings, { from }) => warnings.each('from', from, warnOfPeer))
    warnings.each('egress', spec.egress, (_warnings, { to }) => warnings.each('to', to, warnOfPeer))
    return warnings.messages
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
  for (const { ports } of [...(spec.ingress ?? []), ...(spec.egress ?? [])])
    for (const port of ports ?? []) port.protocol ??= 'TCP'
  if ((spec.policyTypes ?? []).length === 0)
    spec.policyTypes = (spec.egress ?? []).length > 0 ? ['Ingress', 'Egress'] : ['Ingress']
}

const protocols = ['TCP', 'UDP', 'SCTP']
const policyTypes = ['Ingress', 'Egress']

function validatePolicy({ spec }: NetworkPolicy, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  validator.labelSelector('podSelector', spec.podSelector)
  validator.each('ingress', spec.ingress, (_validator, { ports, from }) => {
    validator.each('ports', ports, checkPolicyPort)
    validator.each('from', from, checkPeer)
  })
  validator.each('egress', spec.egress, (_validator, { ports, to }) => {
    validator.each('ports', ports, checkPolicyPort)
    validator.each('to', to, checkPeer)
  })
  const { policyTypes: types = [] } = spec
  if (types.length > policyTypes.length)
    validator.invalid('policyTypes', types, 'may not specify more than two policyTypes')
  else for (const [index, type] of types.entries()) validator.oneOfIfSet(`policyTypes[${index}]`, type, policyTypes)
  return validator.errors
}

function checkPolicyPort(validator: FieldValidator, { protocol, port, endPort }: NetworkPolicyPort): void {
  validator.oneOfIfSet('protocol', protocol, protocols)
  if (typeof port === 'number') {
    for (const message of portNumberErrors(port)) validator.invalid('port', port, message)
    if (endPort === undefined) return
    const displayed = validator.gates.has('EndPortShownInError') ? endPort : port
    if (endPort < port) validator.invalid('endPort', displayed, 'must be greater than or equal to `port`')
    for (const message of portNumberErrors(endPort)) validator.invalid('endPort', endPort, message)
    return
  }
  if (endPort !== undefined) {
    validator.invalid(
      'endPort',
      endPort,
      `may not be specified when \`port\` is ${port === undefined ? 'not specified' : 'non-numeric'}`
    )
  }
  if (port !== undefined) validator.match('port', port, portNameErrors)
}

function checkPeer(validator: FieldValidator, { podSelector, namespaceSelector, ipBlock }: NetworkPolicyPeer): void {
  validator.labelSelector('podSelector', podSelector)
  validator.labelSelector('namespaceSelector', namespaceSelector)
  validator.within('ipBlock', ipBlock, checkBlock)
  const hasSelector = podSelector !== undefined || namespaceSelector !== undefined
  if (!hasSelector && ipBlock === undefined) validator.required('', 'must specify a peer')
  if (hasSelector && ipBlock !== undefined) validator.forbidden('', 'may not specify both ipBlock and another peer')
}

function checkBlock(validator: FieldValidator, { cidr = '', except }: NonNullable<NetworkPolicyPeer['ipBlock']>): void {
  if (cidr === '') return validator.required('cidr')
  checkCidr(validator, 'cidr', cidr)
  const network = parseCidr(cidr)
  if (network === undefined) return
  validator.each('except', except, (_validator, range) => {
    checkCidr(validator, '', range)
    const excluded = parseCidr(range)
    if (excluded === undefined) return
    const isWithin =
      excluded.family === network.family && isInRange(network, excluded.address) && excluded.bits > network.bits
    if (!isWithin) validator.invalid('', range, 'must be a strict subset of `cidr`')
  })
}
