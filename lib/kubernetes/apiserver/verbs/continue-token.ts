// Encodes and parses continue tokens in upstream's format. A token is an opaque value that says where the next page of
// a list starts.

import { decodeBase64Url, encodeBase64Url, toBinaryString } from '../../../runtime/std/index.js'
import { errors, parseJson } from '../../object/index.js'

export interface Continuation {
  /** The revision of the list, or -1 for the latest revision. */
  readonly revision: number
  /** The first key of the page. */
  readonly start: string
}

interface Token {
  readonly v: string
  readonly rv: number
  readonly start: string
}

const version = 'meta.k8s.io/v1'

/** The token omits the list's key prefix, so that it cannot be used to read another namespace. */
export function encodeContinueToken({ revision, start }: Continuation, prefix: string): string {
  const token: Token = { v: version, rv: revision, start: start.slice(prefix.length) }
  return encodeBase64Url(JSON.stringify(token))
}

export function parseContinueToken(text: string, prefix: string): Continuation {
  const token = decode(text)
  if (token?.v !== version) throw invalid(`: server does not recognize this encoded version ${token?.v ?? ''}`)
  const { rv, start } = token
  if (!Number.isSafeInteger(rv) || rv === 0)
    throw invalid(': incorrect encoded start resourceVersion (version meta.k8s.io/v1)')
  if (typeof start !== 'string' || start === '') throw invalid(': encoded start key empty (version meta.k8s.io/v1)')
  const path = start.startsWith('/') ? start.slice(1) : start
  if (path.split('/').some(part => part === '' || part === '.' || part === '..')) throw invalid(`: ${start}`)
  return { revision: rv, start: prefix + path }
}

const invalid = (detail: string) => errors.badRequest(`invalid continue token: continue key is not valid${detail}`)

function decode(text: string): Token | undefined {
  const illegal = text.search(/[^\w-]/)
  // A single leftover base64 character is invalid, because six bits do not make a byte.
  const at = illegal >= 0 ? illegal : text.length % 4 === 1 ? text.length - 1 : -1
  if (at >= 0) throw invalid(`: illegal base64 data at input byte ${at}`)
  try {
    return parseJson(toBinaryString(decodeBase64Url(text))) as Token
  } catch (error) {
    throw invalid(`: ${error instanceof Error ? error.message : String(error)}`)
  }
}
