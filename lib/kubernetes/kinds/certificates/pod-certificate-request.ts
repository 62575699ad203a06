// Defines the PodCertificateRequest kind, with which a kubelet requests a certificate for one pod. The signer responds
// once, in the status.
//
// Checks that need a runtime port, an authorizer or the current time run during admission. These are the request's
// signature, the permission to sign, and `validateIssued`.

import { type Der, decodeBase64, derTags, hexOf, readDer } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  byteLength,
  type Condition,
  column,
  dns1123SubdomainFaults,
  type FieldError,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { checkConditions } from '../conditions.js'
import { defineKind, keepAllBeside, nothingButStatus, statusSubresource } from '../definition.js'
import { Faults, inOrder } from '../faults.js'
import type { Kind } from '../kind.js'
import { base64Bytes, immutable } from '../validation.js'
import { requestedKey, within } from './request.js'
import { checkSigner, checkUserAnnotations, lifeSecondsMaxOf, lifeSecondsMin } from './signer.js'

export interface PodCertificateRequest extends ApiObject {
  spec: Spec
  status?: { conditions?: Condition[]; certificateChain?: string; notBefore?: string; beginRefreshAt?: string; notAfter?: string }
}

const subjects = ['pod', 'serviceAccount', 'node'] as const

interface Spec extends Partial<Record<`${(typeof subjects)[number]}${'Name' | 'UID'}`, string | undefined>> {
  signerName?: string | undefined
  maxExpirationSeconds?: number | undefined
  stubPKCS10Request?: string
  unverifiedUserAnnotations?: Record<string, string> | undefined
}

const answers = ['Issued', 'Denied', 'Failed']
const uidBytesMax = 128
const stubBytesMax = 10 * 1024

export const podCertificateRequestKind: Kind<PodCertificateRequest> = defineKind<PodCertificateRequest>({
  ...names.podCertificateRequests,
  gate: 'PodCertificateRequest',
  subresources: [statusSubresource('PodCertificateRequest')],
  statusResets: nothingButStatus,
  allowUnconditionalUpdate: false,
  defaults: request => {
    request.spec ??= {}
    request.spec.maxExpirationSeconds ??= 86_400
  },
  prepareForStatusUpdate: keepAllBeside,
  validateNew: validateSpec,
  validateUpdate: (request, old) => immutable('spec', internal(request.spec), internal(old.spec)),
  validateStatusUpdate,
  selectableFields: ['spec.signerName', 'spec.podName', 'spec.nodeName'],
  fields: ({ spec }) => ({
    'spec.signerName': spec?.signerName ?? '',
    'spec.podName': spec?.podName ?? '',
    'spec.nodeName': spec?.nodeName ?? ''
  }),
  refusesNamespaceField: true,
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
const internal = (spec: Spec): object => ({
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
  UnverifiedUserAnnotations: spec.unverifiedUserAnnotations ? inOrder(spec.unverifiedUserAnnotations) : null
})

function validateSpec({ spec }: PodCertificateRequest): readonly FieldError[] {
  const faults = new Faults('spec')
  const { signerName = '', maxExpirationSeconds: seconds = 0, stubPKCS10Request: stub } = spec
  checkSigner(faults, 'signerName', signerName)
  checkUserAnnotations(faults, 'unverifiedUserAnnotations', spec.unverifiedUserAnnotations)
  for (const subject of subjects) {
    const uid = spec[`${subject}UID`] ?? ''
    faults.match(`${subject}Name`, spec[`${subject}Name`] ?? '', dns1123SubdomainFaults)
    if (uid === '') faults.invalid(`${subject}UID`, uid, 'must not be empty')
    if (byteLength(uid) > uidBytesMax) faults.tooLong(`${subject}UID`, uidBytesMax)
  }
  const max = lifeSecondsMaxOf(signerName)
  if (seconds < lifeSecondsMin || seconds > max)
    faults.invalid('maxExpirationSeconds', seconds, `must be in the range [${lifeSecondsMin}, ${max}]`)
  if (!stub) faults.wrong('', 'exactly one of (stubPKCS10Request) or (pkixPublicKey, proofOfPossession) must be set')
  else if (base64Bytes(stub) > stubBytesMax) faults.tooLong('stubPKCS10Request', stubBytesMax)
  else checkKey(faults, 'stubPKCS10Request', requestedKey(decodeBase64(stub)))
  return faults.errors
}

// Object identifiers, in hex (RFC 3279, 5480 and 8410).
const algorithms = { rsa: '2a864886f70d010101', ecdsa: '2a8648ce3d0201', ed25519: '2b6570' }
const curves = { p224: '2b81040021', p256: '2a8648ce3d030107', p384: '2b81040022', p521: '2b81040023' }

function checkKey(faults: Faults, name: string, key: Der | undefined): void {
  const [head, body] = within(key, derTags.sequence) ?? []
  const [algorithm, curve = ''] = within(head, derTags.sequence)?.map(({ content }) => hexOf(content)) ?? []
  if (body === undefined || (algorithm === algorithms.ecdsa && !Object.values(curves).includes(curve)))
    faults.wrong(name, 'must be a valid PKCS#10 CSR')
  else if (curve === curves.p224) faults.invalid(name, 'curve P-224', 'elliptic public keys must use curve P256, P384, or P521')
  else if (algorithm === algorithms.rsa) {
    const modulus = within(readDer(body.content.subarray(1))?.[0], derTags.sequence)?.[0]?.content ?? []
    const bits = 8 * (modulus.length - (modulus[0] === 0 ? 1 : 0))
    if (bits !== 3072 && bits !== 4096) faults.invalid(name, `${bits}-bit modulus`, 'RSA keys must have modulus size 3072 or 4096')
  } else if (algorithm !== algorithms.ecdsa && algorithm !== algorithms.ed25519) {
    faults.wrong(name, 'unknown public key type; supported types are Ed25519, ECDSA, and RSA')
  }
}

function validateStatusUpdate({ status = {} }: PodCertificateRequest, old: PodCertificateRequest, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('status', gates)
  const { conditions = [], ...certificate } = status
  let count = 0
  for (const [index, { type = '', status: state = '' }] of conditions.entries()) {
    const at = `conditions.[${index}]` // Upstream's path also has a dot before the index.
    if (!answers.includes(type)) faults.notSupported(`${at}.type`, type, answers)
    else {
      if (count++ > 0) faults.invalid(`${at}.type`, type, 'There may be at most one condition with type "Issued", "Denied", or "Failed"')
      if (state !== 'True') faults.notSupported(`${at}.status`, state, ['True'])
    }
  }
  checkConditions(faults, conditions)
  if (faults.errors.length > 0 || semanticEqual(status, old.status ?? {})) return faults.errors
  if (old.status?.conditions?.length) faults.wrong('', 'immutable after PodCertificateRequest is issued, denied, or failed')
  else if (conditions[0]?.type === 'Issued' || !Object.values(certificate).some(Boolean)) return []
  else if (count > 0) faults.wrong('', 'non-condition status fields must be empty when denying or failing the PodCertificateRequest')
  else faults.wrong('', 'status is immutable unless transitioning to "Issued", "Denied", or "Failed"')
  return faults.errors
}
