// Access control for the dashboard's server.
//
// The token is the first path segment. There is no cookie, so another site can neither send the token nor learn it. A request without the
// token gets an empty 401. A request with it is still rejected if it names a foreign host (DNS rebinding) or comes from another origin.

import type { HttpRequest, HttpResponse } from '../../io/http/index.js'

export type Reply = Omit<HttpResponse, 'id'>

export type Access =
  /** `path` is the part between the token and the query, such as "stream". */
  { readonly path: string; readonly query: string; readonly reply?: never } | { readonly reply: Reply }

/** Any port is allowed, because a tunnel may expose the server on a different one. */
const hostForm = /^(127\.0\.0\.1|localhost)(:\d{1,5})?$/

const encoder = new TextEncoder()

/** These headers let the dashboard load only its own files, forbid framing, and keep its URL out of referrers. */
const guards: Readonly<Record<string, string>> = {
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

export const headsOf = (type: string): Readonly<Record<string, string>> => ({ ...guards, 'content-type': type })

export const sentence = (status: number, text: string, more: Readonly<Record<string, string>> = {}): Reply => ({
  status,
  headers: { ...headsOf('text/plain; charset=utf-8'), ...more },
  body: encoder.encode(`${text}\n`)
})

export function accessOf({ path: asked, headers }: Pick<HttpRequest, 'path' | 'headers'>, token: string): Access {
  const [pathname = '', ...queries] = asked.split('?')
  const [, given = '', ...rest] = pathname.split('/')
  if (!isSame(given, token)) return { reply: { status: 401, headers: guards, body: new Uint8Array(0) } }
  const { host = '', origin } = headers
  if (!hostForm.test(host)) return { reply: sentence(403, 'the dashboard is only served at 127.0.0.1 and localhost') }
  if (origin !== undefined && origin !== `http://${host}`) return { reply: sentence(403, 'cross-origin requests are not allowed') }
  // Redirect to the URL with a trailing slash, because the dashboard loads its files by relative paths.
  if (rest.length === 0) return { reply: sentence(308, 'redirecting to the dashboard', { location: `/${token}/` }) }
  return { path: rest.join('/'), query: queries.join('?') }
}

/** Compares in constant time, so that timing does not reveal where the strings differ. */
function isSame(given: string, token: string): boolean {
  let difference = given.length ^ token.length
  for (let at = 0; at < token.length; at++) difference |= (given.charCodeAt(at % (given.length || 1)) || 0) ^ token.charCodeAt(at)
  return difference === 0 && token !== ''
}

/** Returns the value of a query parameter, or '' if it is absent. */
export function queryValue(query: string, name: string): string {
  const pair = query.split('&').find(one => one.startsWith(`${name}=`))
  return pair?.slice(name.length + 1) ?? ''
}
