// Validates the certificate that a signer issues for a PodCertificateRequest. As in upstream, most errors skip the
// remaining checks.

import { encodeDer, requestInfoOf } from '../../../runtime/asn1/index.js'
import { equalBytes, readPem } from '../../../runtime/std/index.js'
import { byteLength, type FieldError, parseTime } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import type { PodCertificateRequest } from './pod-certificate-request.js'
import { lifetimeSecondsMin } from './signer-validation.js'
import { type ParsedCertificate, parseCertificate } from './x509.js'

const chainField = 'certificateChain'
const chainBytesMax = 100 * 1024
const skewMs = 300_000
const refreshMarginMs = 600_000

export function validateIssuedCertificate(request: PodCertificateRequest, nowMs: number): readonly FieldError[] {
  const validator = new FieldValidator('status')
  checkChain(validator, request, nowMs)
  return validator.errors
}

function checkChain(validator: FieldValidator, request: PodCertificateRequest, nowMs: number): void {
  const chain = request.status?.certificateChain ?? ''
  const reject = (message: string): void => validator.invalid(chainField, chain, message)
  if (byteLength(chain) > chainBytesMax) return validator.tooLong(chainField, chainBytesMax)
  const [first, ...intermediates] = readPem(chain)
  if (first === undefined) return reject('issued certificate chain must contain at least one certificate')
  if (first.type !== 'CERTIFICATE')
    return reject('issued certificate chain must consist entirely of CERTIFICATE PEM blocks')
  const leaf = parseCertificate(first)
  if (leaf === undefined) return reject('leaf certificate does not parse as valid X.509')
  checkNames(validator, leaf)
  const key = requestInfoOf(Uint8Array.fromBase64(request.spec.stubPKCS10Request ?? ''))?.subjectPKInfo
  if (key === undefined || !equalBytes(encodeDer(key), leaf.key))
    return reject('leaf certificate was not issued to the requested public key')
  checkTimes(validator, request, leaf, nowMs)
  for (const block of validator.errors.length > 0 ? [] : intermediates) {
    // The typo is in upstream's message.
    if (block.type !== 'CERTIFICATE')
      return reject('issued certificate chain must consist entirely of CERTFICATE PEM blocks')
    if (parseCertificate(block) === undefined) return reject('intermediate certificate does not parse as valid X.509')
  }
}

/** The following patterns match the addr-spec of RFC 5322. */
const atoms = "[\\w!#$%&'*+/=?^`{|}~-]+(\\.[\\w!#$%&'*+/=?^`{|}~-]+)*"
const emailPattern = /* @__PURE__ */ new RegExp(`^(${atoms}|"[^"]+")@(${atoms}|\\[[^\\]]+\\])$`)

function checkNames(validator: FieldValidator, { dnsNames, emailAddresses }: ParsedCertificate): void {
  for (const name of dnsNames) {
    if (name === '') validator.invalid(chainField, name, 'leaf certificate should not contain empty DNSName')
    if (name.includes('..')) validator.invalid(chainField, name, "leaf certificate's DNSName should not contain '..'")
    if (/^\.|\.$/.test(name))
      validator.invalid(chainField, name, "leaf certificate's DNSName should not start or end with '.'")
  }
  for (const address of emailAddresses) {
    if (!emailPattern.test(address))
      validator.invalid(chainField, address, 'leaf certificate should not contain invalid EmailAddress')
  }
}

function checkTimes(
  validator: FieldValidator,
  { spec, status = {} }: PodCertificateRequest,
  leaf: ParsedCertificate,
  nowMs: number
): void {
  const times = ['notBefore', 'notAfter', 'beginRefreshAt'] as const
  for (const name of times.filter(timeField => !status[timeField])) {
    const rule =
      name === 'beginRefreshAt'
        ? 'in the range [notbefore+10min, notafter-10min]'
        : 'consistent with the issued certificate'
    validator.required(name, `must be present and ${rule}`)
  }
  if (validator.errors.length > 0) return
  const [fromMs = 0, untilMs = 0, refreshMs = 0] = times.map(name => parseTime(status[name] ?? ''))
  const [seconds, secondsMax = 0] = [(untilMs - fromMs) / 1000, spec.maxExpirationSeconds]
  const reject = (name: (typeof times)[number], rule: string): void =>
    validator.invalid(name, status[name], `must be ${rule}`)
  const rejectLifetime = (rule: string): void =>
    validator.invalid(chainField, seconds * 1e9, `leaf certificate lifetime must be ${rule}`)
  if (fromMs !== leaf.notBeforeMs) reject('notBefore', 'set to the NotBefore time encoded in the leaf certificate')
  else if (Math.abs(fromMs - nowMs) >= skewMs)
    reject('notBefore', "set to within 5 minutes of kube-apiserver's current time")
  else if (untilMs !== leaf.notAfterMs) reject('notAfter', 'set to the NotAfter time encoded in the leaf certificate')
  else if (seconds < lifetimeSecondsMin) rejectLifetime('>= 1 hour')
  else if (seconds > secondsMax) rejectLifetime(`<= spec.maxExpirationSeconds (${secondsMax})`)
  else if (refreshMs < fromMs + refreshMarginMs) reject('beginRefreshAt', 'at least 10 minutes after status.notBefore')
  else if (refreshMs > untilMs - refreshMarginMs) reject('beginRefreshAt', 'at least 10 minutes before status.notAfter')
}
