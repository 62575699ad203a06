// Decides whether a Certificate must be issued and with which parameters, and computes the resulting Secret and status.
// It does no I/O.
//
// This follows cert-manager's internal/controller/certificates/policies and pkg/controller/certificates.

import type { CertificateFacts, CertificateName, CertificateSubject, IssuedCertificate, IssueOrder } from '../../../io/crypto/index.js'
import { type Condition, formatTime } from '../../../kubernetes/object/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { durationMs } from '../arguments.js'
import type { OwnMeta } from '../own-objects.js'

export interface IssuerRef {
  readonly name: string
  readonly kind?: string
  readonly group?: string
}

export interface Certificate {
  readonly metadata: OwnMeta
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
  readonly secretTemplate?: { readonly annotations?: Texts; readonly labels?: Texts }
  readonly additionalOutputFormats?: readonly { readonly type: string }[]
}

export interface CertificateStatus {
  readonly conditions?: readonly Condition[]
  readonly notBefore?: string
  readonly notAfter?: string
  readonly renewalTime?: string
  readonly revision?: number
}

type Texts = Readonly<Record<string, string>>

export interface TlsSecret {
  readonly metadata: OwnMeta
  readonly type?: string
  readonly data?: Texts
}

/** The reason and message of a condition, worded as in cert-manager. */
export interface Finding {
  readonly reason: string
  readonly message: string
}

const dayMs = 86_400_000
const durationDefaultMs = 90 * dayMs
const usagesDefault = ['digital signature', 'key encipherment']
const subjectParts = ['organizations', 'countries', 'organizationalUnits', 'localities', 'provinces', 'streetAddresses', 'postalCodes']
/** Fields that would change the certificate or its Secret, but that the stand-in does not support. */
const notPlayed = ['literalSubject', 'otherNames', 'nameConstraints', 'signatureAlgorithm', 'keystores', 'renewal']

const durationOf = ({ duration }: CertificateSpec): number => durationMs(duration ?? '') ?? durationDefaultMs

export function fieldsNotPlayed(spec: CertificateSpec): Finding | undefined {
  const fields = notPlayed.filter(name => (spec as unknown as Readonly<Record<string, unknown>>)[name] !== undefined)
  if (fields.length === 0) return undefined
  return { reason: 'NotSimulated', message: `kabuki's cert-manager does not support ${fields.map(name => `spec.${name}`).join(', ')}` }
}

export function orderOf({ spec }: Pick<Certificate, 'spec'>, nowMs: number, keyPem?: string): Omit<IssueOrder, 'authority'> {
  const { algorithm = 'RSA', size, encoding = 'PKCS1', rotationPolicy } = spec.privateKey ?? {}
  const sizeBits = size ?? (algorithm === 'ECDSA' ? 256 : 2048)
  const names = (kind: CertificateName['kind'], values: readonly string[] = []): CertificateName[] => values.map(value => ({ kind, value }))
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
    ...Object.fromEntries(subjectParts.map(part => [part, (subject[part] as readonly string[] | undefined) ?? []])),
    commonName: commonName === '' ? [] : [commonName],
    serialNumber: typeof serialNumber === 'string' && serialNumber !== '' ? [serialNumber] : []
  }
}

/** Returns the renewal time. By default this is when a third of the certificate's lifetime remains. */
export function renewalMs(spec: CertificateSpec, { fromMs, untilMs }: CertificateFacts): number {
  // A certificate that was issued while the cluster's clock was ahead has a longer lifetime than requested.
  const lastsMs = Math.min(untilMs - fromMs, durationOf(spec))
  const beforeMs = durationMs(spec.renewBefore ?? '') ?? 0
  const percentage = spec.renewBeforePercentage ?? 0
  if (beforeMs > 0 && beforeMs < lastsMs) return untilMs - beforeMs
  return untilMs - (percentage > 0 && percentage < 100 ? (lastsMs * percentage) / 100 : lastsMs / 3)
}

const issuerText = ({ name, kind = '', group = '' }: IssuerRef): string => `${kind || 'Issuer'}.${group || 'cert-manager.io'}/${name}`

export interface Kept {
  readonly secret: TlsSecret | undefined
  /** Details of the stored certificate, or an error message. */
  readonly facts: CertificateFacts | string | undefined
}

/** Returns why a certificate must be issued, or undefined if the stored one is up to date. */
export function reasonToIssue({ metadata, spec, status }: Certificate, { secret, facts }: Kept, nowMs: number): Finding | undefined {
  const found = (reason: string, message: string): Finding => ({ reason, message })
  if (secret === undefined) return found('DoesNotExist', 'Issuing certificate as Secret does not exist')
  for (const [file, what] of [['tls.key', 'private key'] as const, ['tls.crt', 'certificate'] as const])
    if ((secret.data?.[file] ?? '') === '') return found('MissingData', `Issuing certificate as Secret does not contain a ${what}`)
  if (typeof facts !== 'object') return found('InvalidKeyPair', `Issuing certificate as Secret contains an invalid key-pair: ${facts}`)
  const { annotations = {} } = secret.metadata
  const { [`${prefix}issuer-name`]: name, [`${prefix}issuer-kind`]: kind, [`${prefix}issuer-group`]: group } = annotations
  const issuer = name === undefined ? undefined : issuerText({ name, ...(kind && { kind }), ...(group && { group }) })
  if (issuer !== undefined && issuer !== issuerText(spec.issuerRef))
    return found('IncorrectIssuer', `Issuing certificate as Secret was previously issued by ${JSON.stringify(issuer)}`)
  const owner = ownerOf(secret)
  if (owner !== undefined && owner !== metadata.name) return found('IncorrectCertificate', foreign(owner))
  if (facts.differs.includes('key')) return found('SecretMismatch', 'Existing private key is not up to date for spec')
  const isNewSpec = status?.conditions?.find(({ type }) => type === 'Ready')?.observedGeneration !== metadata.generation
  const lasts = isNewSpec && Math.abs(facts.untilMs - facts.fromMs - durationOf(spec)) > 1000 ? ['duration'] : []
  const differs = [...facts.differs, ...lasts]
  if (differs.length > 0) return found('RequestChanged', `The certificate is not up to date for spec: ${differs.join(', ')}`)
  const atMs = renewalMs(spec, facts)
  return nowMs < atMs ? undefined : found('Renewing', `Renewing certificate as renewal was scheduled at ${formatTime(atMs)}`)
}

const foreign = (owner: string): string =>
  `Secret was issued for ${JSON.stringify(owner)}. If this message is not transient, you might have two conflicting Certificates pointing to the same secret.`

/** The Certificate that a Secret was issued for. */
export const ownerOf = ({ metadata }: TlsSecret): string | undefined => metadata.annotations?.[`${prefix}certificate-name`]

// The resulting Secret and status

const prefix = 'cert-manager.io/'

/** Builds the Secret to apply. Pass the existing Secret's `type`, because that field is immutable. */
export function secretOf({ metadata, spec }: Certificate, issued: IssuedCertificate, type = 'kubernetes.io/tls') {
  const { name, kind = 'Issuer', group = 'cert-manager.io' } = spec.issuerRef
  const details: Readonly<Record<string, readonly string[] | undefined>> = {
    'subject-organizations': listed(spec.subject?.organizations),
    'subject-organizationalunits': listed(spec.subject?.organizationalUnits),
    'subject-countries': listed(spec.subject?.countries),
    'subject-provinces': listed(spec.subject?.provinces),
    'subject-localities': listed(spec.subject?.localities),
    'subject-postalcodes': listed(spec.subject?.postalCodes),
    'subject-streetaddresses': listed(spec.subject?.streetAddresses),
    'subject-serialnumber': listed(spec.subject?.serialNumber),
    'email-sans': listed(spec.emailAddresses),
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
    values === undefined ? [] : [[prefix + key, csv(values)] as const]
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
function listed(values: readonly string[] | string | undefined): readonly string[] | undefined {
  const all = typeof values === 'string' ? [values] : (values ?? [])
  return all.filter(value => value !== '').length === 0 ? undefined : all
}

const csv = (values: readonly string[]): string =>
  values.map(value => (/[",\n]/.test(value) ? `"${value.replaceAll('"', '""')}"` : value)).join(',')

/** Returns true if the Secret already has all the desired data, annotations and labels. */
export function has(secret: TlsSecret, wanted: ReturnType<typeof secretOf>): boolean {
  const holds = (found: Texts = {}, asked: Texts): boolean => Object.entries(asked).every(([key, text]) => getOwn(found, key) === text)
  const { metadata, data } = secret
  return (
    holds(data, wanted.data) && holds(metadata.annotations, wanted.metadata.annotations) && holds(metadata.labels, wanted.metadata.labels)
  )
}

/** Computes a Certificate's status. `finding` is the reason why it is not ready, if any. `isIssued` is true if it was just issued. */
export function statusOf(
  { metadata, spec, status = {} }: Certificate,
  facts: CertificateFacts | undefined,
  finding: Finding | undefined,
  isIssued: boolean,
  nowMs: number
): CertificateStatus {
  const ready = finding ?? { reason: 'Ready', message: 'Certificate is up to date and has not expired' }
  const conditions = withCondition(status.conditions, 'Ready', finding === undefined, ready, metadata.generation, nowMs)
  const { notBefore: _from, notAfter: _until, renewalTime: _at, ...others } = status
  return {
    ...others,
    conditions:
      finding === undefined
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
  { reason, message }: Finding,
  observedGeneration: number | undefined,
  nowMs: number
): readonly Condition[] {
  const status = isTrue ? 'True' : 'False'
  const known = conditions.find(condition => condition.type === type)
  const lastTransitionTime = known?.status === status ? known.lastTransitionTime : formatTime(nowMs)
  const changed = {
    type,
    status,
    reason,
    message,
    lastTransitionTime,
    ...(observedGeneration !== undefined && { observedGeneration })
  } as Condition
  return known === undefined ? [...conditions, changed] : conditions.map(condition => (condition === known ? changed : condition))
}
