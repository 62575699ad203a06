// Parses the subject of a PKCS #10 certificate request (RFC 2986, encoded in DER as per X.690). The signature is not
// verified.

import { type DerValue, derTags, hexOf, type Ip, parseIp, readDer, tryAtob } from '../../../runtime/std/index.js'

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
const commonNameId = '550403' // OID 2.5.4.3.
const organizationId = '55040a' // OID 2.5.4.10.
const extensionRequestId = '2a864886f70d01090e' // OID 1.2.840.113549.1.9.14.
const alternativeNamesId = '551d11' // OID 2.5.29.17.
const [attributesTag, dnsTag, ipTag] = [0xa0, 0x82, 0x87]
const { integer, oid, sequence, set } = derTags

/** `text` is base64-encoded PEM, which is how `spec.request` appears in JSON. */
export function parseCertificateRequest(text: string): ParsedCertificateRequest {
  const block = pemBlocks(text)[0]
  if (block?.type !== blockType) return { ok: false, error: `PEM block type must be ${blockType}` }
  const subject = subjectOf(block.bytes)
  if (subject === undefined) return { ok: false, error: 'asn1: structure error: not a certificate request' }
  const valuesOf = (id: string): string[] => subject.flatMap(([type, value]) => (type === id ? [value] : []))
  const commonNames = valuesOf(commonNameId)
  return {
    ok: true,
    commonName: commonNames.at(-1) ?? '',
    commonNames,
    organizations: valuesOf(organizationId),
    hosts: hostsOf(block.bytes)
  }
}

export interface PemBlock {
  readonly type: string
  readonly hasHeaders: boolean
  readonly bytes: Uint8Array
}

const pemPattern = /-----BEGIN ([^\r\n]*?)-----\s*\n([^-]*)-----END \1-----/g

/** Returns the PEM blocks in a base64-encoded text. Anything between the blocks is ignored. */
export function pemBlocks(text: string): PemBlock[] {
  const pem = binaryOf(text)
  if (pem === undefined) return []
  return [...pem.matchAll(pemPattern)].flatMap(([, type = '', body = '']) => {
    const hasHeaders = body.includes(':')
    const binary = binaryOf(hasHeaders ? body.slice(body.indexOf('\n\n') + 2) : body)
    return binary === undefined
      ? []
      : [{ type, hasHeaders, bytes: Uint8Array.from(binary, character => character.charCodeAt(0)) }]
  })
}

const binaryOf = (text: string): string | undefined => tryAtob(text.replace(/\s/g, ''))

export const derChildren = (element: DerValue | undefined, tag: number): DerValue[] | undefined =>
  element?.tag === tag ? readDer(element.content) : undefined

/** Returns the SubjectPublicKeyInfo of a DER-encoded request, or undefined if the request is malformed. */
export const requestedKey = (bytes: Uint8Array): DerValue | undefined =>
  subjectOf(bytes) && derChildren(derChildren(readDer(bytes)?.[0], sequence)?.[0], sequence)?.[2]

/** Returns the type and value of each subject attribute, in order. */
function subjectOf(bytes: Uint8Array): (readonly [type: string, value: string])[] | undefined {
  const [request, ...trailing] = readDer(bytes) ?? []
  const [info, algorithm, signature] = derChildren(request, sequence) ?? []
  const [version, subject, key] = derChildren(info, sequence) ?? []
  if (
    trailing.length > 0 ||
    algorithm === undefined ||
    signature === undefined ||
    version?.tag !== integer ||
    key?.tag !== sequence
  ) {
    return undefined
  }
  const attributes: (readonly [string, string])[] = []
  for (const names of derChildren(subject, sequence) ?? [undefined]) {
    for (const name of derChildren(names, set) ?? [undefined]) {
      const [type, value] = derChildren(name, sequence) ?? []
      if (type?.tag !== oid || value === undefined) return undefined
      attributes.push([hexOf(type.content), new TextDecoder().decode(value.content)])
    }
  }
  return attributes
}

/** Collects the hosts from every extension that has any, so that none is signed unchecked. */
function hostsOf(bytes: Uint8Array): Hosts | undefined {
  const childrenOf = (element: DerValue | undefined): DerValue[] => (element && readDer(element.content)) ?? []
  const valuesOf = (elements: readonly DerValue[], id: string): DerValue[] =>
    elements
      .map(childrenOf)
      .flatMap(([type, ...values]) => (type !== undefined && hexOf(type.content) === id ? values : []))
  const attributes = childrenOf(childrenOf(readDer(bytes)?.[0])[0])[3]
  if (attributes !== undefined && attributes.tag !== attributesTag) return undefined
  const extensions = valuesOf(childrenOf(attributes), extensionRequestId).flatMap(childrenOf).flatMap(childrenOf)
  const lists = valuesOf(extensions, alternativeNamesId).filter(({ tag }) => tag !== derTags.boolean)
  const alternativeNames = lists.flatMap(
    list => readDer(list.content)?.flatMap(element => derChildren(element, sequence) ?? [undefined]) ?? [undefined]
  )
  const names = alternativeNames.flatMap(name => (name?.tag === dnsTag ? [new TextDecoder().decode(name.content)] : []))
  const ips = alternativeNames
    .flatMap(name => (name?.tag === ipTag ? [ipOf(name.content)] : []))
    .filter(ip => ip !== undefined)
  return names.length + ips.length === alternativeNames.length ? { names, ips } : undefined
}

const ipOf = (bytes: Uint8Array): Ip | undefined =>
  parseIp(bytes.length === 4 ? bytes.join('.') : hexOf(bytes).replace(/.{4}(?=.)/g, '$&:'))
