// Decides which requests reach the dashboard or a served playground.
//
// The token is the first path segment. There is no cookie, so another site can neither send the token nor learn it. A
// request without the token gets an empty 401. A request with it is still rejected if it names a foreign host (DNS
// rebinding) or comes from another origin.

import { type DashboardResponse, textResponse, unauthorizedResponse } from './responses.js'

export interface PageRequest {
  /** The path with its query. */
  readonly path: string
  readonly headers: { readonly host?: string | undefined; readonly origin?: string | undefined }
}

export type AccessResult =
  /** `path` is the part between the token and the query, such as "stream". */
  | { readonly path: string; readonly query: string; readonly response?: never }
  | { readonly response: DashboardResponse }

/** Any port is allowed, because a tunnel may expose the server on a different one. */
const localHostPattern = /^(127\.0\.0\.1|localhost)(:\d{1,5})?$/
const ticketsMax = 16
const ticketTtlMs = 60_000

export class AccessControl {
  readonly #token: string
  readonly #tickets = new Map<string, number>() // The expiry time of each ticket.

  constructor(token: string) {
    this.#token = token
  }

  /**
   * Registers a short-lived, single-use ticket that redirects to the page. The browser is launched with a ticket
   * instead of the token, because every user of the machine can read its command line.
   */
  addTicket(ticket: string, nowMs: number): void {
    for (const [other, untilMs] of this.#tickets) if (untilMs <= nowMs) this.#tickets.delete(other)
    if (this.#tickets.size < ticketsMax) this.#tickets.set(ticket, nowMs + ticketTtlMs)
  }

  check({ path, headers }: PageRequest, nowMs: number): AccessResult {
    const [pathname = '', ...queries] = path.split('?')
    const [, provided = '', ...rest] = pathname.split('/')
    const isTicket = (this.#tickets.get(provided) ?? 0) > nowMs
    if (!isTicket && !constantTimeEquals(provided, this.#token)) return { response: unauthorizedResponse() }
    const { host = '', origin } = headers
    if (!localHostPattern.test(host))
      return { response: textResponse(403, 'this page is only served at 127.0.0.1 and localhost') }
    if (origin !== undefined && origin !== `http://${host}`)
      return { response: textResponse(403, 'cross-origin requests are not allowed') }
    const query = queries.join('?')
    if (isTicket) {
      this.#tickets.delete(provided)
      return this.#redirect(303, query)
    }
    // The URL needs a trailing slash, because the page loads its files by relative paths.
    if (rest.length === 0) return this.#redirect(308, query)
    return { path: rest.join('/'), query }
  }

  #redirect(status: number, query: string): AccessResult {
    const location = query === '' ? `/${this.#token}/` : `/${this.#token}/?${query}`
    return { response: textResponse(status, 'redirecting to the page', { location }) }
  }
}

/** Compares in constant time, so that timing does not reveal where the strings differ. */
function constantTimeEquals(provided: string, token: string): boolean {
  let difference = provided.length ^ token.length
  for (let index = 0; index < token.length; index++)
    difference |= (provided.charCodeAt(index % (provided.length || 1)) || 0) ^ token.charCodeAt(index)
  return difference === 0 && token !== ''
}
