// Collects and validates the header fields of one request (RFC 9113, 8.2 and 8.3).
//
// Like Go's server, it accepts values with leading or trailing spaces. Section 8.2.1 forbids them, but Go's client does
// not trim values.

import { setOwn } from '../../../../runtime/std/index.js'

const pseudoHeaderPrefix = 58 // The character code of `:`.
const singleValueHeaders: ReadonlySet<string> = new Set([
  'authorization',
  'content-length',
  'content-type',
  'host',
  'user-agent',
  'from',
  'referer'
])
const hopByHopHeaders: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade'
])
const fieldName = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/
const methodName = /^[!#$%&'*+\-.^_`|~\w]+$/
const controlCharacter = /[^\t\x20-\x7e\x80-\uffff]/

export class RequestHead {
  method = ''
  path = ''
  /** The headers, in the format of `HeaderFields`. */
  readonly headers: Record<string, string> = {}
  repeated: Record<string, string[]> | undefined
  bytes = 0
  #scheme = ''
  #hasAuthority = false
  #hasFields = false
  #isMalformed = false

  get isRequest(): boolean {
    const { method, path } = this
    if (this.#isMalformed || !methodName.test(method)) return false
    if (method === 'CONNECT') return path === '' && this.#scheme === '' && this.#hasAuthority // See RFC 9113, 8.5.
    return this.#scheme !== '' && (path.startsWith('/') || (path === '*' && method === 'OPTIONS'))
  }

  /** Whether the fields are valid as trailers (RFC 9113, 8.1). */
  get isTrailer(): boolean {
    return !this.#isMalformed && this.method === '' && this.path === '' && this.#scheme === '' && !this.#hasAuthority
  }

  /** Fields beyond `bytesMax` are counted but not stored. */
  add(name: string, value: string, bytes: number, bytesMax: number): void {
    this.bytes += bytes
    if (this.bytes > bytesMax) return
    if (controlCharacter.test(value)) this.#isMalformed = true
    if (name.charCodeAt(0) === pseudoHeaderPrefix) return this.#addPseudo(name, value)
    this.#hasFields = true
    if (!fieldName.test(name) || hopByHopHeaders.has(name) || (name === 'te' && value !== 'trailers'))
      this.#isMalformed = true
    else if (name === 'content-length' && (!/^\d+$/.test(value) || (this.headers[name] ?? value) !== value))
      this.#isMalformed = true
    else this.#put(name, value)
  }

  #put(name: string, value: string): void {
    const { headers } = this
    const existing = headers[name]
    // Check the type, because a name such as "constructor" finds an inherited property.
    if (typeof existing !== 'string') setOwn(headers, name, value)
    else if (name === 'cookie')
      headers[name] = `${existing}; ${value}` // See RFC 9113, 8.2.3.
    else if (!singleValueHeaders.has(name)) {
      headers[name] = `${existing}, ${value}`
      this.repeated ??= {}
      const values = this.repeated[name]
      if (Array.isArray(values)) values.push(value)
      else setOwn(this.repeated, name, [existing, value])
    }
  }

  /** Pseudo-headers must come before all other fields, and each may appear only once. */
  #addPseudo(name: string, value: string): void {
    if (this.#hasFields || (value === '' && name !== ':authority')) this.#isMalformed = true
    else if (name === ':method' && this.method === '') this.method = value
    else if (name === ':path' && this.path === '') this.path = value
    else if (name === ':scheme' && this.#scheme === '') this.#scheme = value
    else if (name === ':authority' && !this.#hasAuthority) {
      this.#hasAuthority = true
      this.headers.host = value
    } else this.#isMalformed = true
  }
}
