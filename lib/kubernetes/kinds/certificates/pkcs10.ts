// Parses a PKCS #10 certificate request (RFC 2986). The signature is not verified.

import * as asn1 from '../../../runtime/asn1/index.js'
import { equalBytes, type Ip, type PemBlock, parseIp, readPem, tryAtob } from '../../../runtime/std/index.js'

export type ParsedCertificateRequest =
  | {
      readonly ok: true
      /** The last of `commonNames`, which is the one that Go uses. */
      readonly commonName: string
      readonly commonNames: readonly string[]
      readonly organizations: readonly string[]
      /**
       * The subject alternative names. This is undefined if any of them is malformed, or is neither a DNS name nor an
       * IP address.
       */
      readonly hosts: Hosts | undefined
    }
  | { readonly ok: false; readonly error: string }

interface Hosts {
  readonly names: readonly string[]
  readonly ips: readonly Ip[]
}

const blockType = 'CERTIFICATE REQUEST'

/** `text` is base64-encoded PEM, which is how `spec.request` appears in JSON. */
export function parseCertificateRequest(text: string): ParsedCertificateRequest {
  const block = pemBlocks(text)[0]
  if (block?.type !== blockType) return { ok: false, error: `PEM block type must be ${blockType}` }
  const info = asn1.requestInfoOf(block.bytes)
  if (info === undefined) return { ok: false, error: 'asn1: structure error: not a certificate request' }
  const attributes = [...info.subject].flatMap(part => [...part])
  const valuesOf = (id: string): string[] => attributes.flatMap(({ type, value }) => (type === id ? `${value}` : []))
  const commonNames = valuesOf(asn1.attributeIds.commonName)
  return {
    ok: true,
    commonName: commonNames.at(-1) ?? '',
    commonNames,
    organizations: valuesOf(asn1.attributeIds.organizations),
    hosts: hostsOf(info)
  }
}

/** Returns the PEM blocks in a base64-encoded text. */
export const pemBlocks = (text: string): PemBlock[] => readPem(tryAtob(text) ?? '')

/** Collects the hosts from every extension that has any, so that none is signed unchecked. */
function hostsOf(info: asn1.CertificationRequestInfo): Hosts | undefined {
  try {
    const extensions = asn1.requestedExtensions(info).filter(({ extnID }) => extnID === asn1.id_ce_subjectAltName)
    const all = extensions.flatMap(alternativeNamesOf)
    const names = all.flatMap(name => name.dNSName ?? [])
    const ips = all.map(name => parseIp(name.iPAddress ?? '')).filter(ip => ip !== undefined)
    return names.length + ips.length === all.length ? { names, ips } : undefined
  } catch {
    return undefined
  }
}

/** A signer copies the extension's bytes, so they must hold nothing that the parser overlooks. */
function alternativeNamesOf({ extnValue }: asn1.Extension): asn1.GeneralName[] {
  const names = asn1.decodeDer(extnValue.buffer, asn1.SubjectAlternativeName)
  if (!equalBytes(asn1.encodeDer(names), new Uint8Array(extnValue.buffer))) throw new Error('it is not valid DER')
  return [...names]
}
