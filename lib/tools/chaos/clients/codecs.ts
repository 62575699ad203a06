// Writes a request to a client process, and finds its response in the output.

import { quote } from 'shlex'
import type { ClientRequest, ClientResponse } from './protocol.js'

/** The output since the last response. */
export class OutputBuffer {
  readonly #decoder = new TextDecoder()
  text = ''
  /** The latest output. A search of the whole text after each chunk would take quadratic time. */
  tail = ''

  add(bytes: Uint8Array, lengthMax = Number.POSITIVE_INFINITY): void {
    const chunk = this.#decoder.decode(bytes, { stream: true })
    this.text = this.text.length > lengthMax ? this.text.slice(-lengthMax) + chunk : this.text + chunk
    this.tail = this.tail.slice(-2 * endMark.length) + chunk
  }

  clear(): void {
    this.text = ''
    this.tail = ''
  }
}

export type Output = Readonly<Record<'stdout' | 'stderr', OutputBuffer>>

export interface Codec {
  encode(request: ClientRequest): string
  /** Returns undefined if the response is not complete yet. */
  decode(request: ClientRequest | undefined, output: Output): ClientResponse | undefined
}

const endMark = 'kabuki-command-ended'
const endPattern = new RegExp(`${endMark} (\\d+)\n`)
const quotedLengthMax = 1_000

/** Each command gets its own shell, so that it can exit or redirect its streams. */
export const shellCodec: Codec = {
  encode: ({ script = '' }) => `sh -c ${quote(script)} </dev/null; echo ${endMark} $?; echo ${endMark} 0 >&2\n`,
  decode(_, { stdout, stderr }) {
    const [, code] = endPattern.exec(stdout.tail) ?? []
    if (code === undefined || !endPattern.test(stderr.text)) return undefined
    const printed = ({ text }: OutputBuffer): string => text.slice(0, text.lastIndexOf(endMark))
    return { kind: 'command', code: Number(code), stdout: printed(stdout), stderr: printed(stderr) }
  }
}

export const jsonCodec: Codec = {
  encode: request => `${JSON.stringify({ type: 'invoke', ...request })}\n`,
  decode(request, { stdout }) {
    if (!stdout.tail.includes('\n')) return undefined
    const [line = '', ...rest] = stdout.text.trimStart().split('\n')
    if (rest.length === 0) return undefined
    const response = request && parseResponse(request, line)
    if (response?.kind === 'invalid') return response
    const extra = response === undefined ? line : rest.find(text => text.trim() !== '')
    return extra === undefined ? response : invalid(extra, 'responds to no operation: print one line for each')
  }
}

const invalid = (line: string, reason: string): ClientResponse => ({
  kind: 'invalid',
  line: line.slice(0, quotedLengthMax),
  reason
})

function parseResponse(request: ClientRequest, line: string): ClientResponse {
  let parsed: Readonly<Record<string, unknown>> | null
  try {
    parsed = JSON.parse(line)
  } catch {
    return invalid(line, 'is not one line of JSON: send logs to standard error')
  }
  const { type, f, value, error } = parsed ?? {}
  if (type !== 'ok' && type !== 'fail' && type !== 'info')
    return invalid(line, 'needs a "type" of "ok", "fail" or "info"')
  const isRead = request.f === 'read'
  if ((f ?? request.f) !== request.f || (!isRead && Number(value ?? request.value) !== request.value))
    return invalid(line, 'responds to another operation: keep "f", and the "value" of a write')
  const text = typeof error === 'string' ? error : (JSON.stringify(error ?? undefined) ?? '')
  return { kind: 'json', type, ...(isRead && { value }), error: text.slice(0, quotedLengthMax) }
}
