// Defines the CertificateSigningRequest kind. A client requests a certificate, an approver approves the request, and a
// signer issues the certificate.

import type { Gates } from '../../feature-gates/index.js'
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
import { conditionStates } from '../condition-validation.js'
import { defineKind, keepAllButStatus, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { parseCertificateRequest, pemBlocks } from './pkcs10.js'
import { checkSignerName } from './signer-validation.js'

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
  resetFields: { 'f:spec': {}, 'f:status': {} },
  statusResetFields: { 'f:spec': {}, 'f:status': { 'f:conditions': {} } },
  validateName: () => [],
  subresources: [
    {
      name: 'approval',
      kind: 'CertificateSigningRequest',
      verbs: ['get', 'patch', 'update'],
      part: {
        resetFields: { 'f:spec': {}, 'f:status': { 'f:certificate': {} } },
        prepare: (object, old) => {
          const { conditions } = (object as CertificateSigningRequest).status ?? {}
          keepAllButStatus(object, old)
          const { conditions: _old, ...status } = (old as CertificateSigningRequest).status ?? {}
          ;(object as CertificateSigningRequest).status = {
            ...status,
            ...(conditions === undefined ? {} : { conditions })
          }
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
    for (const type of decisionTypes) keepDecision(request, old, type)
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

const decisionTypes = ['Approved', 'Denied']
// These conditions must have the status True and cannot be removed.
const permanentConditionTypes = [...decisionTypes, 'Failed']

function stateOf({ certificate = '', conditions }: NonNullable<CertificateSigningRequest['status']> = {}): string {
  const has = (type: string): boolean => conditions?.some(condition => condition.type === type) === true
  const decision = has('Denied') ? 'Denied' : has('Approved') ? 'Approved' : 'Pending'
  return `${decision}${has('Failed') ? ',Failed' : ''}${certificate === '' ? '' : ',Issued'}`
}

const conditionsOfType = ({ status }: CertificateSigningRequest, type: string): Condition[] =>
  (status?.conditions ?? []).filter(condition => condition.type === type)

/**
 * Restores the old conditions of this type, because only the `approval` subresource may change them. If conditions were
 * added or removed, they are left for validation to report.
 */
function keepDecision(request: CertificateSigningRequest, old: CertificateSigningRequest, type: string): void {
  const before = conditionsOfType(old, type)
  if (request.status?.conditions === undefined || conditionsOfType(request, type).length !== before.length) return
  request.status.conditions = request.status.conditions.map(condition =>
    condition.type === type ? (before.shift() ?? condition) : condition
  )
}

// Validation ---------------------------------------------------------------------------------------

const supportedUsages = [
  ...[
    'any',
    'cert sign',
    'client auth',
    'code signing',
    'content commitment',
    'crl sign',
    'data encipherment',
    'decipher only'
  ],
  ...[
    'digital signature',
    'email protection',
    'encipher only',
    'ipsec end system',
    'ipsec tunnel',
    'ipsec user',
    'key agreement'
  ],
  ...[
    'key encipherment',
    'microsoft sgc',
    'netscape sgc',
    'ocsp signing',
    's/mime',
    'server auth',
    'signing',
    'timestamping'
  ]
]
const expirationSecondsMin = 600
const legacySigner = 'kubernetes.io/legacy-unknown'

function validateRequest({ spec }: CertificateSigningRequest): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const { request = '', usages = [], signerName = '', expirationSeconds: seconds } = spec
  const parsed = parseCertificateRequest(request)
  if (!parsed.ok) validator.invalid('request', request || null, parsed.error) // Go prints a missing byte slice as null.
  if (usages.length === 0) validator.required('usages')
  validator.each('usages', usages, (_validator, usage, _context, index) => {
    if (!supportedUsages.includes(usage)) validator.notSupported('', usage, supportedUsages)
    if (validator.isRepeated(usages, index)) validator.duplicate('', usage)
  })
  if (signerName === legacySigner)
    validator.invalid('signerName', signerName, 'the legacy signerName is not allowed via this API version')
  else checkSignerName(validator, 'signerName', signerName)
  if (seconds !== undefined && seconds < expirationSecondsMin) {
    validator.invalid(
      'expirationSeconds',
      seconds,
      `may not specify a duration less than ${expirationSecondsMin} seconds (10 minutes)`
    )
  }
  return validator.errors
}

/** `mutableField` names the part of the status that this subresource is allowed to change. */
function validateChange(
  request: CertificateSigningRequest,
  old: CertificateSigningRequest,
  mutableField: 'approval' | 'certificate',
  gates: Gates | undefined
): readonly FieldError[] {
  const validator = new FieldValidator('status', gates)
  checkConditions(validator, request.status?.conditions)
  for (const type of permanentConditionTypes) {
    const [before, after] = [conditionsOfType(old, type), conditionsOfType(request, type)]
    const reject = (action: string): void =>
      validator.forbidden('conditions', `updates may not ${action} a condition of type ${JSON.stringify(type)}`)
    if (after.length < before.length) reject('remove')
    else if (mutableField === 'approval' || !decisionTypes.includes(type)) continue
    else if (after.length > before.length) reject('add')
    else if (!semanticEqual(before, after)) reject('modify')
  }
  checkCertificate(validator, mutableField === 'certificate', request.status?.certificate, old.status?.certificate)
  if (usesUnionValidation(validator) && decisionTypes.every(type => conditionsOfType(request, type).length > 0)) {
    const members = decisionTypes.map(type => `conditions[{"type": "${type}"}]`)
    validator.invalid(
      'conditions',
      `{${members.join(', ')}}`,
      `must specify at most one of: \`${members.join('`, `')}\``
    )
  }
  return validator.errors
}

/** Returns whether upstream uses declarative validation to reject a request that is both approved and denied. */
const usesUnionValidation = ({ gates }: FieldValidator): boolean =>
  gates.has('CSRDecisionUnion') && gates.has('DeclarativeValidationBeta')

function checkCertificate(validator: FieldValidator, maySet: boolean, certificate = '', before = ''): void {
  if (certificate === before) return
  if (!maySet) validator.forbidden('certificate', 'updates may not set certificate content')
  else if (before !== '') validator.forbidden('certificate', 'updates may not modify existing certificate content')
  const error = validateCertificatePem(certificate)
  if (error !== undefined) validator.invalid('certificate', '<certificate data>', error)
}

function checkConditions(validator: FieldValidator, conditions: readonly Condition[] = []): void {
  const seen = new Set<string>()
  validator.each('conditions', conditions, (_validator, { type = '', status = '' }) => {
    if (type === '') validator.required('type')
    const allowed = permanentConditionTypes.includes(type) ? ['True'] : conditionStates
    if (status === '') validator.required('status')
    else if (!allowed.includes(status)) validator.notSupported('status', status, allowed)
    if (
      !usesUnionValidation(validator) &&
      decisionTypes.some(other => other !== type && decisionTypes.includes(type) && seen.has(other))
    ) {
      validator.invalid('type', type, 'Approved and Denied conditions are mutually exclusive')
    }
    if (seen.has(type)) validator.duplicate('type', type)
    seen.add(type)
  })
}

function validateCertificatePem(certificate: string): string | undefined {
  if (certificate === '') return undefined
  const blocks = pemBlocks(certificate)
  const nonCertificate = blocks.find(({ type }) => type !== 'CERTIFICATE')
  if (nonCertificate !== undefined)
    return `only CERTIFICATE PEM blocks are allowed, found ${JSON.stringify(nonCertificate.type)}`
  if (blocks.some(({ hasHeaders }) => hasHeaders)) return 'no PEM block headers are permitted'
  return blocks.length === 0 ? 'must contain at least one CERTIFICATE PEM block' : undefined
}
