// Creates, verifies and signs certificate requests (PKCS #10, RFC 2986).

import { createPrivateKey, type KeyObject } from 'node:crypto'
import * as asn1 from '../../../../runtime/asn1/index.js'
import { readPem } from '../../../../runtime/std/index.js'
import type { SignCsrRequest, StubCsr } from '../../index.js'
import { contentOf, pkcs8Of, signCertificate, validityPeriodOf } from './certificates.js'
import { usageExtensions } from './extensions.js'
import { isSignedByOwnKey, publicKeyInfoOf, signerOf } from './signatures.js'

/**
 * Issues a certificate with the subject, key and alternative names of a CSR. Throws a descriptive error if the CSR is
 * invalid.
 */
export function signCsr({ authority, requestPem, usages, fromMs, untilMs }: SignCsrRequest): string {
  const request = parseCsr(requestPem)
  if (!isSignedByOwnKey(request)) throw new Error('the request is not signed by its own key')
  const info = request.certificationRequestInfo
  const names = asn1.requestedExtensions(info).find(({ extnID }) => extnID === asn1.id_ce_subjectAltName)
  const issuer = contentOf(authority.certPem)
  const content = {
    issuer,
    subject: info.subject,
    publicKey: info.subjectPKInfo,
    isAuthority: false,
    extensions: [...usageExtensions(usages), ...(names === undefined ? [] : [names])],
    ...validityPeriodOf(fromMs, Math.min(untilMs, issuer.validity.notAfter.getTime().valueOf()))
  }
  return signCertificate(content, createPrivateKey(authority.keyPem))
}

export function createStubCsr(key: KeyObject): StubCsr {
  const { algorithm, sign } = signerOf(key)
  const info = new asn1.CertificationRequestInfo({ subjectPKInfo: publicKeyInfoOf(key) })
  const fields = { certificationRequestInfo: info, signatureAlgorithm: algorithm, signature: sign(info) }
  return { keyPem: pkcs8Of(key), request: asn1.encodeDer(new asn1.CertificationRequest(fields)).toBase64() }
}

export function isForged(requestPem: string, needsProof = false): boolean {
  try {
    return !isSignedByOwnKey(parseCsr(requestPem))
  } catch {
    return needsProof
  }
}

function parseCsr(pem: string): asn1.CertificationRequest {
  const [block] = readPem(pem)
  const request = block && asn1.tryDecodeDer(block.bytes, asn1.CertificationRequest)
  if (request === undefined) throw new Error('it is not a certificate request')
  return request
}
