// Defines the CertificateSigningRequest kind. A client requests a certificate, an approver approves the request, and a
// signer issues the certificate.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  humanDuration,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { conditionStates } from '../conditions.js'
import { defineKind, keepAllButStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { parseRequest, pemBlocks } from './request.js'
import { checkSigner } from './signer.js'

export interface CertificateSigningRequest extends ApiObject {
  spec: CertificateSigningRequestSpec
  status?: { certificate?: string; conditions?: Condition[] }
}

export interface CertificateSigningRequestSpec {
  expirationSeconds?: number
  extra?: Record<string, string[]>
  groups?: string[]
  request: string
  signerName: string
  uid?: string
  usages?: string[]
  username?: string
}

export const certificateSigningRequestKind: Kind<CertificateSigningRequest> = defineKind<CertificateSigningRequest>({
  ...names.certificateSigningRequests,
  resets: { 'f:spec': {}, 'f:status': {} },
  statusResets: { 'f:spec': {}, 'f:status': { 'f:conditions': {} } },
  nameFaults: () => [],
  subresources: [
    {
      name: 'approval',
      kind: 'CertificateSigningRequest',
      verbs: ['get', 'patch', 'update'],
      part: {
        resets: { 'f:spec': {}, 'f:status': { 'f:certificate': {} } },
        prepare: (object, old) => {
          const { conditions } = (object as CertificateSigningRequest).status ?? {}
          keepAllButStatus(object, old)
          const { conditions: _old, ...status } = (old as CertificateSigningRequest).status ?? {}
          ;(object as CertificateSigningRequest).status = { ...status, ...(conditions === undefined ? {} : { conditions }) }
        },
        validate: (object, old, gates) =>
          validateChange(object as CertificateSigningRequest, old as CertificateSigningRequest, 'approval', gates)
      }
    },
    statusSubresource('CertificateSigningRequest')
  ],
  defaults: request => {
    request.spec ??= { request: '', signerName: '' }
  },
  prepareForCreate: request => {
    request.status = {}
  },
  prepareForUpdate: (request, old) => {
    request.spec = old.spec
    request.status = old.status ?? {}
  },
  prepareForStatusUpdate: (request, old) => {
    keepAllButStatus(request, old)
    for (const type of decisions) keepDecision(request, old, type)
  },
  validate: validateRequest,
  validateStatusUpdate: (request, old, gates) => validateChange(request, old, 'certificate', gates),
  selectableFields: ['spec.signerName'],
  fields: ({ spec }) => ({ 'spec.signerName': spec?.signerName ?? '' }),
  columns: [
    nameColumn,
    ageColumn,
    column('SignerName', 'Who is to make the certificate.'),
    column('Requestor', 'Who asks for it.'),
    column('RequestedDuration', 'How long it is to be good.'),
    column('Condition', 'What became of it.')
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    age(metadata.creationTimestamp, nowMs),
    spec.signerName || '<none>',
    spec.username ?? '',
    spec.expirationSeconds === undefined ? '<none>' : humanDuration(spec.expirationSeconds * 1000),
    stateOf(status)
  ]
})

const decisions = ['Approved', 'Denied']
const final = [...decisions, 'Failed'] // These conditions must have the status True and cannot be removed.

function stateOf({ certificate = '', conditions }: NonNullable<CertificateSigningRequest['status']> = {}): string {
  const has = (type: string): boolean => conditions?.some(condition => condition.type === type) === true
  const decision = has('Denied') ? 'Denied' : has('Approved') ? 'Approved' : 'Pending'
  return `${decision}${has('Failed') ? ',Failed' : ''}${certificate === '' ? '' : ',Issued'}`
}

const ofType = ({ status }: CertificateSigningRequest, type: string): Condition[] =>
  (status?.conditions ?? []).filter(condition => condition.type === type)

/**
 * Restores the old conditions of this type, because only the `approval` subresource may change them. If conditions were
 * added or removed, they are left for validation to report.
 */
function keepDecision(request: CertificateSigningRequest, old: CertificateSigningRequest, type: string): void {
  const before = ofType(old, type)
  if (request.status?.conditions === undefined || ofType(request, type).length !== before.length) return
  request.status.conditions = request.status.conditions.map(one => (one.type === type ? (before.shift() ?? one) : one))
}

// Validation ---------------------------------------------------------------------------------------

const usagesKnown = [
  ...['any', 'cert sign', 'client auth', 'code signing', 'content commitment', 'crl sign', 'data encipherment', 'decipher only'],
  ...['digital signature', 'email protection', 'encipher only', 'ipsec end system', 'ipsec tunnel', 'ipsec user', 'key agreement'],
  ...['key encipherment', 'microsoft sgc', 'netscape sgc', 'ocsp signing', 's/mime', 'server auth', 'signing', 'timestamping']
]
const expirationSecondsMin = 600
const legacySigner = 'kubernetes.io/legacy-unknown'

function validateRequest({ spec }: CertificateSigningRequest): readonly FieldError[] {
  const faults = new Faults('spec')
  const { request = '', usages = [], signerName = '', expirationSeconds: seconds } = spec
  const parsed = parseRequest(request)
  if (!parsed.ok) faults.invalid('request', request || null, parsed.fault) // Go prints a missing byte slice as null.
  if (usages.length === 0) faults.required('usages')
  faults.each('usages', usages, (_faults, usage, _context, index) => {
    if (!usagesKnown.includes(usage)) faults.notSupported('', usage, usagesKnown)
    if (faults.isRepeated(usages, index)) faults.duplicate('', usage)
  })
  if (signerName === legacySigner) faults.invalid('signerName', signerName, 'the legacy signerName is not allowed via this API version')
  else checkSigner(faults, 'signerName', signerName)
  if (seconds !== undefined && seconds < expirationSecondsMin) {
    faults.invalid('expirationSeconds', seconds, `may not specify a duration less than ${expirationSecondsMin} seconds (10 minutes)`)
  }
  return faults.errors
}

/** `may` names the part of the status that this subresource is allowed to change. */
function validateChange(
  request: CertificateSigningRequest,
  old: CertificateSigningRequest,
  may: 'approval' | 'certificate',
  gates: Gates | undefined
): readonly FieldError[] {
  const faults = new Faults('status', gates)
  checkConditions(faults, request.status?.conditions)
  for (const type of final) {
    const [before, now] = [ofType(old, type), ofType(request, type)]
    const refuse = (what: string): void =>
      faults.forbidden('conditions', `updates may not ${what} a condition of type ${JSON.stringify(type)}`)
    if (now.length < before.length) refuse('remove')
    else if (may === 'approval' || !decisions.includes(type)) continue
    else if (now.length > before.length) refuse('add')
    else if (!semanticEqual(before, now)) refuse('modify')
  }
  checkCertificate(faults, may === 'certificate', request.status?.certificate, old.status?.certificate)
  if (isUnion(faults) && decisions.every(type => ofType(request, type).length > 0)) {
    const members = decisions.map(type => `conditions[{"type": "${type}"}]`)
    faults.invalid('conditions', `{${members.join(', ')}}`, `must specify at most one of: \`${members.join('`, `')}\``)
  }
  return faults.errors
}

/** Returns whether upstream uses declarative validation to reject a request that is both approved and denied. */
const isUnion = ({ gates }: Faults): boolean => gates.has('CSRDecisionUnion') && gates.has('DeclarativeValidationBeta')

function checkCertificate(faults: Faults, maySet: boolean, certificate = '', before = ''): void {
  if (certificate === before) return
  if (!maySet) faults.forbidden('certificate', 'updates may not set certificate content')
  else if (before !== '') faults.forbidden('certificate', 'updates may not modify existing certificate content')
  const fault = certificateFault(certificate)
  if (fault !== undefined) faults.invalid('certificate', '<certificate data>', fault)
}

function checkConditions(faults: Faults, conditions: readonly Condition[] = []): void {
  const seen = new Set<string>()
  faults.each('conditions', conditions, (_faults, { type = '', status = '' }) => {
    if (type === '') faults.required('type')
    const allowed = final.includes(type) ? ['True'] : conditionStates
    if (status === '') faults.required('status')
    else if (!allowed.includes(status)) faults.notSupported('status', status, allowed)
    if (!isUnion(faults) && decisions.some(other => other !== type && decisions.includes(type) && seen.has(other))) {
      faults.invalid('type', type, 'Approved and Denied conditions are mutually exclusive')
    }
    if (seen.has(type)) faults.duplicate('type', type)
    seen.add(type)
  })
}

function certificateFault(certificate: string): string | undefined {
  if (certificate === '') return undefined
  const blocks = pemBlocks(certificate)
  const odd = blocks.find(({ type }) => type !== 'CERTIFICATE')
  if (odd !== undefined) return `only CERTIFICATE PEM blocks are allowed, found ${JSON.stringify(odd.type)}`
  if (blocks.some(({ hasHeaders }) => hasHeaders)) return 'no PEM block headers are permitted'
  return blocks.length === 0 ? 'must contain at least one CERTIFICATE PEM block' : undefined
}
