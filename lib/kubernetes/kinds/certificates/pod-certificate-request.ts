// Defines the PodCertificateRequest kind, with which a kubelet requests a certificate for one pod. The signer responds
// once, in the status.
//
// Checks that need cryptography, an authorizer or the current time run during admission. They cover the request's
// signature, the permission to sign, and the issued certificate (`validateIssuedCertificate`).

import * as asn1 from '../../../runtime/asn1/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  byteLength,
  type Condition,
  column,
  dns1123SubdomainErrors,
  type FieldError,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { checkConditions } from '../condition-validation.js'
import { defineKind, keepSpecAndMetadata, specAndMetadataFields, statusSubresource } from '../define-kind.js'
import { FieldValidator, sortedByKey } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { base64Bytes, validateImmutable } from '../validation.js'
import { checkSignerName, checkUserAnnotations, lifetimeSecondsMaxOf, lifetimeSecondsMin } from './signer-validation.js'

export interface PodCertificateRequest extends ApiObject {
  spec: Spec
  status?: {
    conditions?: Condition[]
    certificateChain?: string
    notBefore?: string
    beginRefreshAt?: string
    notAfter?: string
  }
}

const subjects = ['pod', 'serviceAccount', 'node'] as const

interface Spec extends Partial<Record<`${(typeof subjects)[number]}${'Name' | 'UID'}`, string | undefined>> {
  signerName?: string | undefined
  maxExpirationSeconds?: number | undefined
  stubPKCS10Request?: string
  unverifiedUserAnnotations?: Record<string, string> | undefined
}

const terminalConditionTypes = ['Issued', 'Denied', 'Failed']
const uidBytesMax = 128
const stubBytesMax = 10 * 1024

export const podCertificateRequestKind: Kind<PodCertificateRequest> = defineKind<PodCertificateRequest>({
  ...names.podCertificateRequests,
  gate: 'PodCertificateRequest',
  subresources: [statusSubresource('PodCertificateRequest')],
  statusResetFields: specAndMetadataFields,
  allowUnconditionalUpdate: false,
  defaults: request => {
    request.spec ??= {}
    request.spec.maxExpirationSeconds ??= 86_400
  },
  prepareForStatusUpdate: keepSpecAndMetadata,
  validateNew: validateSpec,
  validateUpdate: (request, old) => validateImmutable('spec', toInternalSpec(request.spec), toInternalSpec(old.spec)),
  validateStatusUpdate,
  selectableFields: ['spec.signerName', 'spec.podName', 'spec.nodeName'],
  fields: ({ spec }) => ({
    'spec.signerName': spec?.signerName ?? '',
    'spec.podName': spec?.podName ?? '',
    'spec.nodeName': spec?.nodeName ?? ''
  }),
  rejectsNamespaceSelector: true,
  columns: [
    nameColumn,
    column('PodName', 'The pod that gets the certificate.'),
    column('ServiceAccountName', "The pod's service account."),
    column('NodeName', "The pod's node."),
    column('SignerName', 'Who is to make the certificate.'),
    column('State', 'What became of it.'),
    column('UnverifiedUserAnnotations', "What the pod's author tells the signer.")
  ],
  cells: ({ metadata, spec, status }) => [
    ...[metadata.name, spec.podName, spec.serviceAccountName, spec.nodeName, spec.signerName].map(text => text ?? ''),
    status?.conditions?.[0]?.type ?? 'Pending',
    Object.entries(spec.unverifiedUserAnnotations ?? {})
      .map(pair => pair.join('='))
      .sort()
      .join() || '<none>'
  ]
})

/** Upstream's error message prints its internal type, with Go field names. */
const toInternalSpec = (spec: Spec): object => ({
  SignerName: spec.signerName ?? '',
  PodName: spec.podName ?? '',
  PodUID: spec.podUID ?? '',
  ServiceAccountName: spec.serviceAccountName ?? '',
  ServiceAccountUID: spec.serviceAccountUID ?? '',
  NodeName: spec.nodeName ?? '',
  NodeUID: spec.nodeUID ?? '',
  MaxExpirationSeconds: spec.maxExpirationSeconds,
  PKIXPublicKey: null,
  ProofOfPossession: null,
  StubPKCS10Request: spec.stubPKCS10Request ?? null,
  UnverifiedUserAnnotations: spec.unverifiedUserAnnotations ? sortedByKey(spec.unverifiedUserAnnotations) : null
})

function validateSpec({ spec }: PodCertificateRequest): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const { signerName = '', maxExpirationSeconds: seconds = 0, stubPKCS10Request: stub } = spec
  checkSignerName(validator, 'signerName', signerName)
  checkUserAnnotations(validator, 'unverifiedUserAnnotations', spec.unverifiedUserAnnotations)
  for (const subject of subjects) {
    const uid = spec[`${subject}UID`] ?? ''
    validator.match(`${subject}Name`, spec[`${subject}Name`] ?? '', dns1123SubdomainErrors)
    if (uid === '') validator.invalid(`${subject}UID`, uid, 'must not be empty')
    if (byteLength(uid) > uidBytesMax) validator.tooLong(`${subject}UID`, uidBytesMax)
  }
  const max = lifetimeSecondsMaxOf(signerName)
  if (seconds < lifetimeSecondsMin || seconds > max)
    validator.invalid('maxExpirationSeconds', seconds, `must be in the range [${lifetimeSecondsMin}, ${max}]`)
  if (!stub)
    validator.invalidWithoutValue(
      '',
      'exactly one of (stubPKCS10Request) or (pkixPublicKey, proofOfPossession) must be set'
    )
  else if (base64Bytes(stub) > stubBytesMax) validator.tooLong('stubPKCS10Request', stubBytesMax)
  else checkKey(validator, 'stubPKCS10Request', asn1.requestInfoOf(Uint8Array.fromBase64(stub))?.subjectPKInfo)
  return validator.errors
}

// Object identifiers (RFC 3279, 5480 and 8410). Those of curves are DER in hex, as a key's parameters hold them.
const algorithms = { rsa: '1.2.840.113549.1.1.1', ecdsa: '1.2.840.10045.2.1', ed25519: '1.3.101.112' }
const curves = { p224: '06052b81040021', p256: '06082a8648ce3d030107', p384: '06052b81040022', p521: '06052b81040023' }

function checkKey(validator: FieldValidator, name: string, key: asn1.SubjectPublicKeyInfo | undefined): void {
  const { algorithm, parameters } = key?.algorithm ?? {}
  const curve = parameters ? new Uint8Array(parameters).toHex() : ''
  if (key === undefined || (algorithm === algorithms.ecdsa && !Object.values(curves).includes(curve)))
    validator.invalidWithoutValue(name, 'must be a valid PKCS#10 CSR')
  else if (curve === curves.p224)
    validator.invalid(name, 'curve P-224', 'elliptic public keys must use curve P256, P384, or P521')
  else if (algorithm === algorithms.rsa) {
    const modulus = new Uint8Array(asn1.tryDecodeDer(key.subjectPublicKey, asn1.RSAPublicKey)?.modulus ?? [])
    const bits = 8 * (modulus.length - (modulus[0] === 0 ? 1 : 0))
    if (bits !== 3072 && bits !== 4096)
      validator.invalid(name, `${bits}-bit modulus`, 'RSA keys must have modulus size 3072 or 4096')
  } else if (algorithm !== algorithms.ecdsa && algorithm !== algorithms.ed25519) {
    validator.invalidWithoutValue(name, 'unknown public key type; supported types are Ed25519, ECDSA, and RSA')
  }
}

function validateStatusUpdate(
  { status = {} }: PodCertificateRequest,
  old: PodCertificateRequest,
  gates?: Gates
): readonly FieldError[] {
  const validator = new FieldValidator('status', gates)
  const { conditions = [], ...certificate } = status
  let count = 0
  for (const [index, { type = '', status: state = '' }] of conditions.entries()) {
    const path = `conditions.[${index}]` // Upstream's path also has a dot before the index.
    if (!terminalConditionTypes.includes(type)) validator.notSupported(`${path}.type`, type, terminalConditionTypes)
    else {
      if (count++ > 0)
        validator.invalid(
          `${path}.type`,
          type,
          'There may be at most one condition with type "Issued", "Denied", or "Failed"'
        )
      if (state !== 'True') validator.notSupported(`${path}.status`, state, ['True'])
    }
  }
  checkConditions(validator, conditions)
  if (validator.errors.length > 0 || semanticEqual(status, old.status ?? {})) return validator.errors
  if (old.status?.conditions?.length)
    validator.invalidWithoutValue('', 'immutable after PodCertificateRequest is issued, denied, or failed')
  else if (conditions[0]?.type === 'Issued' || !Object.values(certificate).some(Boolean)) return []
  else if (count > 0)
    validator.invalidWithoutValue(
      '',
      'non-condition status fields must be empty when denying or failing the PodCertificateRequest'
    )
  else validator.invalidWithoutValue('', 'status is immutable unless transitioning to "Issued", "Denied", or "Failed"')
  return validator.errors
}
