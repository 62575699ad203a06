// Builds the responses of a page's server, all of which have the same security headers.

import type { HttpResponse } from '../../../io/http/index.js'

export interface DashboardResponse extends Omit<HttpResponse, 'id'> {
  readonly headers: Readonly<Record<string, string>>
}

const encoder = new TextEncoder()

/** These headers let the page load only its own files, forbid framing, and keep its URL out of referrers. */
const securityHeaders: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY'
}

export const responseHeaders = (contentType: string): Readonly<Record<string, string>> => ({
  ...securityHeaders,
  'content-type': contentType
})

export const textResponse = (
  status: number,
  text: string,
  extraHeaders: Readonly<Record<string, string>> = {}
): DashboardResponse => ({
  status,
  headers: { ...responseHeaders('text/plain; charset=utf-8'), ...extraHeaders },
  body: encoder.encode(`${text}\n`)
})

export const unauthorizedResponse = (): DashboardResponse => ({
  status: 401,
  headers: securityHeaders,
  body: new Uint8Array(0)
})
