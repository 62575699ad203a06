// Validates the certificate that a signer issues for a PodCertificateRequest. As in upstream, most errors skip the remaining checks.

import { decodeBase64, equalBytes, readPem } from '../../../runtime/std/index.js'
import { byteLength, type FieldError, parseTime } from '../../object/index.js'
import { Faults } from '../faults.js'
import { type Certificate, parseCertificate } from './certificate.js'
import type { PodCertificateRequest } from './pod-certificate-request.js'
import { requestedKey } from './request.js'
import { lifeSecondsMin } from './signer.js'

const chainField = 'certificateChain'
const chainBytesMax = 100 * 1024
const skewMs = 300_000
const refreshMarginMs = 600_000

export function validateIssued(request: PodCertificateRequest, nowMs: number): readonly FieldError[] {
  const faults = new Faults('status')
  checkChain(faults, request, nowMs)
  return faults.errors
}

function checkChain(faults: Faults, request: PodCertificateRequest, nowMs: number): void {
  const chain = request.status?.certificateChain ?? ''
  const refuse = (why: string): void => faults.invalid(chainField, chain, why)
  if (byteLength(chain) > chainBytesMax) return faults.tooLong(chainField, chainBytesMax)
  const [first, ...intermediates] = readPem(chain)
  if (first === undefined) return refuse('issued certificate chain must contain at least one certificate')
  if (first.type !== 'CERTIFICATE') return refuse('issued certificate chain must consist entirely of CERTIFICATE PEM blocks')
  const leaf = parseCertificate(first)
  if (leaf === undefined) return refuse('leaf certificate does not parse as valid X.509')
  checkNames(faults, leaf)
  const key = requestedKey(decodeBase64(request.spec.stubPKCS10Request ?? ''))
  if (key === undefined || !equalBytes(key.bytes, leaf.key)) return refuse('leaf certificate was not issued to the requested public key')
  checkTimes(faults, request, leaf, nowMs)
  for (const block of faults.errors.length > 0 ? [] : intermediates) {
    // The typo is in upstream's message.
    if (block.type !== 'CERTIFICATE') return refuse('issued certificate chain must consist entirely of CERTFICATE PEM blocks')
    if (parseCertificate(block) === undefined) return refuse('intermediate certificate does not parse as valid X.509')
  }
}

/** The following patterns match the addr-spec of RFC 5322. */
const atoms = "[\\w!#$%&'*+/=?^`{|}~-]+(\\.[\\w!#$%&'*+/=?^`{|}~-]+)*"
const emailForm = /* @__PURE__ */ new RegExp(`^(${atoms}|"[^"]+")@(${atoms}|\\[[^\\]]+\\])$`)

function checkNames(faults: Faults, { dnsNames, emailAddresses }: Certificate): void {
  for (const name of dnsNames) {
    if (name === '') faults.invalid(chainField, name, 'leaf certificate should not contain empty DNSName')
    if (name.includes('..')) faults.invalid(chainField, name, "leaf certificate's DNSName should not contain '..'")
    if (/^\.|\.$/.test(name)) faults.invalid(chainField, name, "leaf certificate's DNSName should not start or end with '.'")
  }
  for (const address of emailAddresses) {
    if (!emailForm.test(address)) faults.invalid(chainField, address, 'leaf certificate should not contain invalid EmailAddress')
  }
}

function checkTimes(faults: Faults, { spec, status = {} }: PodCertificateRequest, leaf: Certificate, nowMs: number): void {
  const times = ['notBefore', 'notAfter', 'beginRefreshAt'] as const
  for (const name of times.filter(one => !status[one])) {
    const rule = name === 'beginRefreshAt' ? 'in the range [notbefore+10min, notafter-10min]' : 'consistent with the issued certificate'
    faults.required(name, `must be present and ${rule}`)
  }
  if (faults.errors.length > 0) return
  const [fromMs = 0, untilMs = 0, refreshMs = 0] = times.map(name => parseTime(status[name] ?? ''))
  const [seconds, secondsMax = 0] = [(untilMs - fromMs) / 1000, spec.maxExpirationSeconds]
  const refuse = (name: (typeof times)[number], rule: string): void => faults.invalid(name, status[name], `must be ${rule}`)
  const refuseLife = (rule: string): void => faults.invalid(chainField, seconds * 1e9, `leaf certificate lifetime must be ${rule}`)
  if (fromMs !== leaf.notBeforeMs) refuse('notBefore', 'set to the NotBefore time encoded in the leaf certificate')
  else if (Math.abs(fromMs - nowMs) >= skewMs) refuse('notBefore', "set to within 5 minutes of kube-apiserver's current time")
  else if (untilMs !== leaf.notAfterMs) refuse('notAfter', 'set to the NotAfter time encoded in the leaf certificate')
  else if (seconds < lifeSecondsMin) refuseLife('>= 1 hour')
  else if (seconds > secondsMax) refuseLife(`<= spec.maxExpirationSeconds (${secondsMax})`)
  else if (refreshMs < fromMs + refreshMarginMs) refuse('beginRefreshAt', 'at least 10 minutes after status.notBefore')
  else if (refreshMs > untilMs - refreshMarginMs) refuse('beginRefreshAt', 'at least 10 minutes before status.notAfter')
}
