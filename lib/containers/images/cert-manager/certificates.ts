// Decides whether a Certificate must be issued and with which parameters, and computes the resulting Secret and status.
// It does no I/O.
//
// This follows cert-manager's internal/controller/certificates/policies and pkg/controller/certificates.

import type {
  CertificateInfo,
  CertificateSubject,
  IssueCertificateRequest,
  IssuedCertificate,
  SubjectAltName
} from '../../../io/crypto/index.js'
import { type Condition, formatTime } from '../../../kubernetes/object/index.js'
import { formatCsvRow, getOwn } from '../../../runtime/std/index.js'
import { durationMs } from '../go-flags.js'
import type { InformerMetadata } from '../in-cluster-informer.js'

export interface IssuerRef {
  readonly name: string
  readonly kind?: string
  readonly group?: string
}

export interface Certificate {
  readonly metadata: InformerMetadata
  readonly spec: CertificateSpec
  readonly status?: CertificateStatus
}

interface CertificateSpec {
  readonly secretName: string
  readonly issuerRef: IssuerRef
  readonly commonName?: string
  readonly subject?: Readonly<Record<string, readonly string[] | string>>
  readonly dnsNames?: readonly string[]
  readonly emailAddresses?: readonly string[]
  readonly ipAddresses?: readonly string[]
  readonly uris?: readonly string[]
  readonly duration?: string
  readonly renewBefore?: string
  readonly renewBeforePercentage?: number
  readonly isCA?: boolean
  readonly usages?: readonly string[]
  readonly privateKey?: {
    readonly algorithm?: 'RSA' | 'ECDSA' | 'Ed25519'
    readonly size?: number
    readonly encoding?: 'PKCS1' | 'PKCS8'
    readonly rotationPolicy?: 'Always' | 'Never'
  }
  readonly secretTemplate?: { readonly annotations?: StringMap; readonly labels?: StringMap }
  readonly additionalOutputFormats?: readonly { readonly type: string }[]
}

export interface CertificateStatus {
  readonly conditions?: readonly Condition[]
  readonly notBefore?: string
  readonly notAfter?: string
  readonly renewalTime?: string
  readonly revision?: number
}

type StringMap = Readonly<Record<string, string>>

export interface TlsSecret {
  readonly metadata: InformerMetadata
  readonly type?: string
  readonly data?: StringMap
}

/** The reason and message of a condition, worded as in cert-manager. */
export interface ConditionReason {
  readonly reason: string
  readonly message: string
}

const dayMs = 86_400_000
const durationDefaultMs = 90 * dayMs
const usagesDefault = ['digital signature', 'key encipherment']
const subjectFields = [
  'organizations',
  'countries',
  'organizationalUnits',
  'localities',
  'provinces',
  'streetAddresses',
  'postalCodes'
]
/** Fields that would change the certificate or its Secret, but that the stand-in does not support. */
const unsupportedFields = [
  'literalSubject',
  'otherNames',
  'nameConstraints',
  'signatureAlgorithm',
  'keystores',
  'renewal'
]

const durationOf = ({ duration }: CertificateSpec): number => durationMs(duration ?? '') ?? durationDefaultMs

export function checkUnsupportedFields(spec: CertificateSpec): ConditionReason | undefined {
  const fields = unsupportedFields.filter(
    name => (spec as unknown as Readonly<Record<string, unknown>>)[name] !== undefined
  )
  if (fields.length === 0) return undefined
  return {
    reason: 'NotSimulated',
    message: `kabuki's cert-manager does not support ${fields.map(name => `spec.${name}`).join(', ')}`
  }
}

export function issueOrderOf(
  { spec }: Pick<Certificate, 'spec'>,
  nowMs: number,
  keyPem?: string
): Omit<IssueCertificateRequest, 'authority'> {
  const { algorithm = 'RSA', size, encoding = 'PKCS1', rotationPolicy } = spec.privateKey ?? {}
  const sizeBits = size ?? (algorithm === 'ECDSA' ? 256 : 2048)
  const names = (kind: SubjectAltName['kind'], values: readonly string[] = []): SubjectAltName[] =>
    values.map(value => ({ kind, value }))
  return {
    subject: subjectOf(spec),
    names: [
      ...names('dns', spec.dnsNames),
      ...names('email', spec.emailAddresses),
      ...names('ip', spec.ipAddresses),
      ...names('uri', spec.uris)
    ],
    isAuthority: spec.isCA === true,
    usages: spec.usages === undefined || spec.usages.length === 0 ? usagesDefault : spec.usages,
    key: { algorithm, sizeBits, encoding, ...(rotationPolicy === 'Never' && keyPem !== undefined && { keyPem }) },
    fromMs: nowMs,
    untilMs: nowMs + durationOf(spec)
  }
}

function subjectOf({ commonName = '', subject = {} }: CertificateSpec): CertificateSubject {
  const { serialNumber } = subject
  return {
    ...Object.fromEntries(subjectFields.map(part => [part, (subject[part] as readonly string[] | undefined) ?? []])),
    commonName: commonName === '' ? [] : [commonName],
    serialNumber: typeof serialNumber === 'string' && serialNumber !== '' ? [serialNumber] : []
  }
}

/** Returns the renewal time. By default this is when a third of the certificate's lifetime remains. */
export function renewalMs(spec: CertificateSpec, { fromMs, untilMs }: CertificateInfo): number {
  // A certificate that was issued while the cluster's clock was ahead has a longer lifetime than requested.
  const lifetimeMs = Math.min(untilMs - fromMs, durationOf(spec))
  const beforeMs = durationMs(spec.renewBefore ?? '') ?? 0
  const percentage = spec.renewBeforePercentage ?? 0
  if (beforeMs > 0 && beforeMs < lifetimeMs) return untilMs - beforeMs
  return untilMs - (percentage > 0 && percentage < 100 ? (lifetimeMs * percentage) / 100 : lifetimeMs / 3)
}

const issuerText = ({ name, kind = '', group = '' }: IssuerRef): string =>
  `${kind || 'Issuer'}.${group || 'cert-manager.io'}/${name}`

export interface StoredCertificate {
  readonly secret: TlsSecret | undefined
  /** Details of the stored certificate, or an error message. */
  readonly facts: CertificateInfo | string | undefined
}

/** Returns why a certificate must be issued, or undefined if the stored one is up to date. */
export function reasonToIssue(
  { metadata, spec, status }: Certificate,
  { secret, facts }: StoredCertificate,
  nowMs: number
): ConditionReason | undefined {
  const because = (reason: string, message: string): ConditionReason => ({ reason, message })
  if (secret === undefined) return because('DoesNotExist', 'Issuing certificate as Secret does not exist')
  for (const [file, description] of [['tls.key', 'private key'] as const, ['tls.crt', 'certificate'] as const])
    if ((secret.data?.[file] ?? '') === '')
      return because('MissingData', `Issuing certificate as Secret does not contain a ${description}`)
  if (typeof facts !== 'object')
    return because('InvalidKeyPair', `Issuing certificate as Secret contains an invalid key-pair: ${facts}`)
  const { annotations = {} } = secret.metadata
  const {
    [`${prefix}issuer-name`]: name,
    [`${prefix}issuer-kind`]: kind,
    [`${prefix}issuer-group`]: group
  } = annotations
  const issuer = name === undefined ? undefined : issuerText({ name, ...(kind && { kind }), ...(group && { group }) })
  if (issuer !== undefined && issuer !== issuerText(spec.issuerRef))
    return because(
      'IncorrectIssuer',
      `Issuing certificate as Secret was previously issued by ${JSON.stringify(issuer)}`
    )
  const owner = ownerOf(secret)
  if (owner !== undefined && owner !== metadata.name) return because('IncorrectCertificate', otherOwnerMessage(owner))
  if (facts.differs.includes('key')) return because('SecretMismatch', 'Existing private key is not up to date for spec')
  const isNewSpec = status?.conditions?.find(({ type }) => type === 'Ready')?.observedGeneration !== metadata.generation
  const durationChange =
    isNewSpec && Math.abs(facts.untilMs - facts.fromMs - durationOf(spec)) > 1000 ? ['duration'] : []
  const differs = [...facts.differs, ...durationChange]
  if (differs.length > 0)
    return because('RequestChanged', `The certificate is not up to date for spec: ${differs.join(', ')}`)
  const atMs = renewalMs(spec, facts)
  return nowMs < atMs
    ? undefined
    : because('Renewing', `Renewing certificate as renewal was scheduled at ${formatTime(atMs)}`)
}

const otherOwnerMessage = (owner: string): string =>
  `Secret was issued for ${JSON.stringify(owner)}. If this message is not transient, you might have two conflicting Certificates pointing to the same secret.`

/** The Certificate that a Secret was issued for. */
export const ownerOf = ({ metadata }: TlsSecret): string | undefined =>
  metadata.annotations?.[`${prefix}certificate-name`]

// The resulting Secret and status

const prefix = 'cert-manager.io/'

/** Builds the Secret to apply. Pass the existing Secret's `type`, because that field is immutable. */
export function desiredSecret({ metadata, spec }: Certificate, issued: IssuedCertificate, type = 'kubernetes.io/tls') {
  const { name, kind = 'Issuer', group = 'cert-manager.io' } = spec.issuerRef
  const details: Readonly<Record<string, readonly string[] | undefined>> = {
    'subject-organizations': nonEmptyList(spec.subject?.organizations),
    'subject-organizationalunits': nonEmptyList(spec.subject?.organizationalUnits),
    'subject-countries': nonEmptyList(spec.subject?.countries),
    'subject-provinces': nonEmptyList(spec.subject?.provinces),
    'subject-localities': nonEmptyList(spec.subject?.localities),
    'subject-postalcodes': nonEmptyList(spec.subject?.postalCodes),
    'subject-streetaddresses': nonEmptyList(spec.subject?.streetAddresses),
    'subject-serialnumber': nonEmptyList(spec.subject?.serialNumber),
    'email-sans': nonEmptyList(spec.emailAddresses),
    'alt-names': spec.dnsNames ?? [],
    'ip-sans': spec.ipAddresses ?? [],
    'uri-sans': spec.uris ?? [],
    'common-name': [spec.commonName ?? ''],
    'certificate-name': [metadata.name],
    'issuer-name': [name],
    'issuer-kind': [kind],
    'issuer-group': [group]
  }
  const annotations = Object.entries(details).flatMap(([key, values]) =>
    values === undefined ? [] : [[prefix + key, formatCsvRow(values)] as const]
  )
  const files = { 'tls.crt': issued.certPem, 'tls.key': issued.keyPem, 'ca.crt': issued.caPem }
  const formats = (spec.additionalOutputFormats ?? []).map(format => format.type)
  const data = Object.fromEntries(Object.entries(files).map(([file, pem]) => [file, btoa(pem)]))
  if (formats.includes('CombinedPEM')) data['tls-combined.pem'] = btoa(`${issued.keyPem}\n${issued.certPem}`)
  if (formats.includes('DER')) data['key.der'] = issued.keyPem.replace(/-----[^-]+-----|\s/g, '')
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: spec.secretName,
      annotations: { ...spec.secretTemplate?.annotations, ...Object.fromEntries(annotations) },
      labels: { ...spec.secretTemplate?.labels, 'controller.cert-manager.io/fao': 'true' }
    },
    type,
    data
  }
}

/** Returns the values as a list, or undefined if they are all empty. */
function nonEmptyList(values: readonly string[] | string | undefined): readonly string[] | undefined {
  const all = typeof values === 'string' ? [values] : (values ?? [])
  return all.filter(value => value !== '').length === 0 ? undefined : all
}

/** Returns true if the Secret already has all the desired data, annotations and labels. */
export function isSecretUpToDate(secret: TlsSecret, desired: ReturnType<typeof desiredSecret>): boolean {
  const contains = (actual: StringMap = {}, expected: StringMap): boolean =>
    Object.entries(expected).every(([key, text]) => getOwn(actual, key) === text)
  const { metadata, data } = secret
  return (
    contains(data, desired.data) &&
    contains(metadata.annotations, desired.metadata.annotations) &&
    contains(metadata.labels, desired.metadata.labels)
  )
}

/**
 * Computes a Certificate's status. `problem` is the reason why it is not ready, if any. `isIssued` is true if it was
 * just issued.
 */
export function certificateStatusOf(
  { metadata, spec, status = {} }: Certificate,
  facts: CertificateInfo | undefined,
  problem: ConditionReason | undefined,
  isIssued: boolean,
  nowMs: number
): CertificateStatus {
  const ready = problem ?? { reason: 'Ready', message: 'Certificate is up to date and has not expired' }
  const conditions = withCondition(status.conditions, 'Ready', problem === undefined, ready, metadata.generation, nowMs)
  const { notBefore: _from, notAfter: _until, renewalTime: _at, ...others } = status
  return {
    ...others,
    conditions:
      problem === undefined
        ? conditions.filter(({ type }) => type !== 'Issuing')
        : withCondition(conditions, 'Issuing', true, ready, metadata.generation, nowMs),
    ...(isIssued && { revision: (status.revision ?? 0) + 1 }),
    ...(facts !== undefined && {
      notBefore: formatTime(facts.fromMs),
      notAfter: formatTime(facts.untilMs),
      renewalTime: formatTime(renewalMs(spec, facts))
    })
  }
}

export function withCondition(
  conditions: readonly Condition[] = [],
  type: string,
  isTrue: boolean,
  { reason, message }: ConditionReason,
  observedGeneration: number | undefined,
  nowMs: number
): readonly Condition[] {
  const status = isTrue ? 'True' : 'False'
  const existing = conditions.find(condition => condition.type === type)
  const lastTransitionTime = existing?.status === status ? existing.lastTransitionTime : formatTime(nowMs)
  const changed = {
    type,
    status,
    reason,
    message,
    lastTransitionTime,
    ...(observedGeneration !== undefined && { observedGeneration })
  } as Condition
  return existing === undefined
    ? [...conditions, changed]
    : conditions.map(condition => (condition === existing ? changed : condition))
}
