// Access control for the dashboard's server.
//
// The token is the first path segment. There is no cookie, so another site can neither send the token nor learn it. A
// request without the token gets an empty 401. A request with it is still rejected if it names a foreign host (DNS
// rebinding) or comes from another origin.

import type { HttpRequest, HttpResponse } from '../../../io/http/index.js'

export type DashboardResponse = Omit<HttpResponse, 'id'>

export type AccessResult =
  /** `path` is the part between the token and the query, such as "stream". */
  | { readonly path: string; readonly query: string; readonly response?: never }
  | { readonly response: DashboardResponse }

/** Any port is allowed, because a tunnel may expose the server on a different one. */
const localHostPattern = /^(127\.0\.0\.1|localhost)(:\d{1,5})?$/

const encoder = new TextEncoder()

/** These headers let the dashboard load only its own files, forbid framing, and keep its URL out of referrers. */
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

export function checkAccess(
  { path: requestPath, headers }: Pick<HttpRequest, 'path' | 'headers'>,
  token: string
): AccessResult {
  const [pathname = '', ...queries] = requestPath.split('?')
  const [, provided = '', ...rest] = pathname.split('/')
  if (!constantTimeEquals(provided, token))
    return { response: { status: 401, headers: securityHeaders, body: new Uint8Array(0) } }
  const { host = '', origin } = headers
  if (!localHostPattern.test(host))
    return { response: textResponse(403, 'the dashboard is only served at 127.0.0.1 and localhost') }
  if (origin !== undefined && origin !== `http://${host}`)
    return { response: textResponse(403, 'cross-origin requests are not allowed') }
  // Redirect to the URL with a trailing slash, because the dashboard loads its files by relative paths.
  if (rest.length === 0)
    return { response: textResponse(308, 'redirecting to the dashboard', { location: `/${token}/` }) }
  return { path: rest.join('/'), query: queries.join('?') }
}

/** Compares in constant time, so that timing does not reveal where the strings differ. */
function constantTimeEquals(provided: string, token: string): boolean {
  let difference = provided.length ^ token.length
  for (let index = 0; index < token.length; index++)
    difference |= (provided.charCodeAt(index % (provided.length || 1)) || 0) ^ token.charCodeAt(index)
  return difference === 0 && token !== ''
}

/** Returns the value of a query parameter, or '' if it is absent. */
export function queryValue(query: string, name: string): string {
  const pair = query.split('&').find(entry => entry.startsWith(`${name}=`))
  return pair?.slice(name.length + 1) ?? ''
}
