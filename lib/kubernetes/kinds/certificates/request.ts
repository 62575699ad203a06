// Request: what a PKCS #10 certificate request says of its subject (RFC 2986, in DER, X.690). Its signature is not checked.

import { binaryOfBase64, type Der, derTags, hexOf, readDer } from '../../../runtime/std/index.js'

export type ParsedRequest =
  | { readonly ok: true; readonly commonName: string; readonly organizations: readonly string[] }
  | { readonly ok: false; readonly fault: string }

const blockType = 'CERTIFICATE REQUEST'
const commonNameId = '550403' // 2.5.4.3
const organizationId = '55040a' // 2.5.4.10
const { integer, oid, sequence, set } = derTags

/** `text`: PEM in base64, as `spec.request` is in JSON. */
export function parseRequest(text: string): ParsedRequest {
  const block = pemBlocks(text)[0]
  if (block?.type !== blockType) return { ok: false, fault: `PEM block type must be ${blockType}` }
  const subject = subjectOf(block.bytes)
  if (subject === undefined) return { ok: false, fault: 'asn1: structure error: not a certificate request' }
  const valuesOf = (id: string): string[] => subject.flatMap(([type, value]) => (type === id ? [value] : []))
  return { ok: true, commonName: valuesOf(commonNameId).pop() ?? '', organizations: valuesOf(organizationId) }
}

export interface PemBlock {
  readonly type: string
  readonly hasHeaders: boolean
  readonly bytes: Uint8Array
}

const pemForm = /-----BEGIN ([^\r\n]*?)-----\s*\n([^-]*)-----END \1-----/g

/** The blocks of a text that is itself in base64; what is between them does not count. */
export function pemBlocks(text: string): PemBlock[] {
  const plain = binaryOf(text)
  if (plain === undefined) return []
  return [...plain.matchAll(pemForm)].flatMap(([, type = '', body = '']) => {
    const hasHeaders = body.includes(':')
    const binary = binaryOf(hasHeaders ? body.slice(body.indexOf('\n\n') + 2) : body)
    return binary === undefined ? [] : [{ type, hasHeaders, bytes: Uint8Array.from(binary, character => character.charCodeAt(0)) }]
  })
}

const binaryOf = (text: string): string | undefined => binaryOfBase64(text.replace(/\s/g, ''))

const within = (part: Der | undefined, tag: number): Der[] | undefined => (part?.tag === tag ? readDer(part.content) : undefined)

/** The attributes of the subject, in their order: type and value. */
function subjectOf(bytes: Uint8Array): (readonly [type: string, value: string])[] | undefined {
  const [request, ...more] = readDer(bytes) ?? []
  const [info, algorithm, signature] = within(request, sequence) ?? []
  const [version, subject, key] = within(info, sequence) ?? []
  if (more.length > 0 || algorithm === undefined || signature === undefined || version?.tag !== integer || key?.tag !== sequence) {
    return undefined
  }
  const attributes: (readonly [string, string])[] = []
  for (const names of within(subject, sequence) ?? [undefined]) {
    for (const name of within(names, set) ?? [undefined]) {
      const [type, value] = within(name, sequence) ?? []
      if (type?.tag !== oid || value === undefined) return undefined
      attributes.push([hexOf(type.content), new TextDecoder().decode(value.content)])
    }
  }
  return attributes
}
