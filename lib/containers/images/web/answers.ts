// Answers: what small HTTP servers have in common: text, a query, an end when they are told to.

import { percentDecoded, setOwn } from '../../../runtime/std/index.js'
import type { Answer, Process, Running } from '../program.js'
import { escapeHtml } from './welcome.js'

export const text = (status: number, body: string, contentType = 'text/plain; charset=utf-8'): Answer => ({ status, contentType, body })
export const json = (value: unknown, status = 200): Answer => text(status, JSON.stringify(value), 'application/json')

/** As Go's http.Redirect. */
export const redirect = (status: number, location: string): Answer => ({
  ...text(status, `<a href="${escapeHtml(location)}">${statusNames[status] ?? ''}</a>.\n\n`, 'text/html; charset=utf-8'),
  headers: { location }
})
const statusNames: Readonly<Record<number, string>> = {
  301: 'Moved Permanently',
  302: 'Found',
  303: 'See Other',
  307: 'Temporary Redirect',
  308: 'Permanent Redirect'
}

/** Serves on that port, and ends at once with 0 when told to. */
export function answering(process: Process, port: number, http: NonNullable<Running['http']>): Running {
  process.listenHttp(port)
  return { http, signal: ending(process) }
}

export const ending =
  (process: Process) =>
  (signal: string): void => {
    if (signal === 'SIGTERM' || signal === 'SIGINT') process.exit(0)
  }

/** The parameters of a request's path; the first of a name counts, as for Go's programs. */
export function parametersOf(path: string): Readonly<Record<string, string>> {
  const found: Record<string, string> = {}
  const query = path.includes('?') ? path.slice(path.indexOf('?') + 1) : ''
  for (const pair of query.split('&')) {
    const at = pair.includes('=') ? pair.indexOf('=') : pair.length
    const name = plain(pair.slice(0, at))
    if (name !== '' && !Object.hasOwn(found, name)) setOwn(found, name, plain(pair.slice(at + 1)))
  }
  return found
}

/** What is no valid encoding is taken as it is. */
const plain = (encoded: string): string => percentDecoded(encoded.replaceAll('+', ' ')) ?? encoded
