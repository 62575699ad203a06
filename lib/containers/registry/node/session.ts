// Sends requests to one registry endpoint with one set of credentials. It handles challenges, tokens, redirects and
// retries.
//
// Credentials and tokens are sent only to their own origin and to the realm that it names. They never follow a
// redirect, so a registry behind a redirect is authorized separately.

import { STATUS_CODES } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Credentials, challengesOf, objectIn } from '../index.js'
import { checkTarget, type Endpoint, type Env } from './endpoints.js'
import { basic, NetworkError, type Request, type Response, shown, type Transport } from './transport.js'

export const triesMax = 4
const firstWaitMs = 250
const retryAfterMsMax = 60_000
const redirectsMax = 10
const challengesMax = 8 // This limit applies to one request, across all the registries that it is redirected to.
const tokenBytesMax = 1 << 20
const errorBytesMax = 64 << 10
const passing = [408, 429, 500, 502, 503, 504]
const denied = 'pull access denied, repository does not exist or may require authorization'

/** The request was denied, but may succeed with other credentials. */
export class Denied extends Error {}

export interface SessionOptions {
  readonly endpoint: Endpoint
  /** The token scope, in the form `repository:NAME:pull`. */
  readonly scope: string
  /** Returns the credentials. It is called only after the server sends a challenge. */
  readonly credentials: () => Promise<Credentials | undefined>
  /** Returns the user's login for another registry, to which the endpoint has redirected. */
  readonly loginAt: (registry: string) => Promise<Credentials | undefined>
  readonly transport: Transport
  readonly env: Env
}

/** Values of the Authorization header, by origin. */
type Authorizations = Map<string, string>

export class Session {
  readonly #options: SessionOptions
  #endpoint: Endpoint
  #hasAnswered = false
  readonly #authorizations: Authorizations = new Map()

  constructor(options: SessionOptions) {
    this.#options = options
    this.#endpoint = options.endpoint
  }

  /** Sends a request for a path relative to the endpoint, and handles any authentication challenges. */
  async send(method: 'HEAD' | 'GET', path: string, headers: Request['headers']): Promise<Response> {
    const send = () => this.#patiently({ method, url: new URL(`./${path}`, this.#endpoint.url), headers }, this.#authorizations)
    let response = await send().catch(error => {
      const { isInsecure, url } = this.#endpoint
      if (!(error instanceof NetworkError) || this.#hasAnswered || !isInsecure || url.protocol === 'http:') throw error
      this.#endpoint = { ...this.#endpoint, url: new URL(url.href.replace('https:', 'http:')) }
      return send()
    })
    // A challenge also comes when a token expires in the middle of a pull.
    const untried = new Map<string, SessionOptions['credentials'][]>()
    for (let challenges = 0; this.#isChallenge(response); challenges++) {
      const { url } = response
      const logins = untried.get(url.origin) ?? (await this.#loginsFor(url))
      untried.set(url.origin, logins)
      const login = logins.shift()
      try {
        if (login === undefined || challenges >= challengesMax) throw await rejection(response)
        response.discard()
        this.#authorizations.set(url.origin, await this.#answer(response, login))
      } catch (error) {
        if (!(error instanceof Denied) || this.#isHome(url)) throw error
        if (logins.length > 0) continue
        throw new Denied(`redirected to ${url.host}: ${error.message}; if it is private, run \`docker login ${url.host}\``)
      }
      response = await send()
    }
    return response
  }

  #isHome(url: URL): boolean {
    return url.origin === this.#endpoint.url.origin
  }

  /** A CDN also returns 401 for an expired signature, but without a realm. */
  #isChallenge({ status, url, headers }: Response): boolean {
    return status === 401 && (this.#isHome(url) || /\brealm\s*=/i.test(headers['www-authenticate'] ?? ''))
  }

  /** For another registry, try the user's login and then anonymous access, so that a stale login does not block a public image. */
  async #loginsFor(url: URL): Promise<SessionOptions['credentials'][]> {
    if (this.#isHome(url)) return [this.#options.credentials]
    const own = scopeOf(url) === '' ? undefined : await this.#options.loginAt(url.host)
    return [...(own === undefined ? [] : [async () => own]), async () => undefined]
  }

  wait(tries: number, askedMs = 0): Promise<void> {
    return sleep(Math.max(askedMs, firstWaitMs * 2 ** (tries - 1)), undefined, { signal: this.#options.transport.closed })
  }

  async #answer({ url, headers }: Response, login: SessionOptions['credentials']): Promise<string> {
    const challenges = challengesOf(headers['www-authenticate'] ?? '')
    const bearer = challenges.find(({ scheme }) => scheme === 'bearer')
    if (bearer === undefined && !challenges.some(({ scheme }) => scheme === 'basic')) throw new Denied(`${denied}: 401 Unauthorized`)
    const credentials = (await login()) ?? {}
    const scope = this.#isHome(url) ? this.#options.scope : scopeOf(url)
    if (credentials.registryToken) return `Bearer ${credentials.registryToken}`
    if (bearer !== undefined) return `Bearer ${await this.#token(bearer.parameters, scope, credentials)}`
    if (!credentials.password) throw new Denied(`${denied}: authorization failed: no basic auth credentials`)
    return basic(credentials.username ?? '', credentials.password)
  }

  /**
   * Fetches a bearer token (https://distribution.github.io/distribution/spec/auth/). A password is sent with GET, which
   * every server supports, and a refresh token with POST.
   */
  async #token(challenge: ReadonlyMap<string, string>, wanted: string, credentials: Credentials): Promise<string> {
    const { username = '', password, identityToken } = credentials
    const [realm = '', service] = [challenge.get('realm'), challenge.get('service')]
    if (!URL.canParse(realm)) throw new Error('failed to authorize: no realm specified for token auth challenge')
    const url = new URL(realm)
    const scopes = [...new Set([wanted, ...(challenge.get('scope')?.split(' ') ?? [])])].filter(Boolean)
    let response: Response
    if (identityToken) {
      const form = { grant_type: 'refresh_token', refresh_token: identityToken, client_id: 'kabuki', scope: scopes.join(' ') }
      const body = new URLSearchParams({ ...form, service: service ?? '' }).toString()
      response = await this.#patiently({ method: 'POST', url, headers: { 'content-type': 'application/x-www-form-urlencoded' }, body })
    } else {
      if (service !== undefined) url.searchParams.append('service', service)
      for (const scope of scopes) url.searchParams.append('scope', scope)
      response = await this.#patiently(
        { method: 'GET', url, headers: {} },
        new Map(password ? [[url.origin, basic(username, password)]] : [])
      )
    }
    const failed = `failed to authorize: failed to fetch ${identityToken || password ? 'oauth' : 'anonymous'} token`
    if (response.status !== 200) throw await unexpected(identityToken ? 'POST' : 'GET', response, `${failed}: `)
    const answer = objectIn((await bytesOf(response, tokenBytesMax)).toString(), `${failed}: the answer`)
    const token = answer.token || answer.access_token
    if (typeof token !== 'string' || !/^[ -~]+$/.test(token))
      throw new Error(`${failed}: authorization server did not include a token in the response`)
    return token
  }

  async #patiently(request: Request, authorizations?: Authorizations): Promise<Response> {
    for (let tries = 1; ; tries++) {
      let askedMs = 0
      try {
        const response = await this.#followed(request, authorizations)
        askedMs = retryAfterMs(response)
        // A failed HEAD need not be retried, because the GET that follows it returns the error details.
        const isLast = tries === triesMax || askedMs > retryAfterMsMax || (request.method === 'HEAD' && askedMs === 0)
        if (!passing.includes(response.status) || isLast) return response
        response.discard()
      } catch (error) {
        const mayBePlain = !this.#hasAnswered && this.#endpoint.isInsecure && request.url.protocol === 'https:'
        if (!(error instanceof NetworkError && error.isPassing) || tries === triesMax || mayBePlain) throw error
      }
      await this.wait(tries, askedMs)
    }
  }

  async #followed(request: Request, authorizations: Authorizations | undefined): Promise<Response> {
    for (let { url } = request, redirects = 0; ; redirects++) {
      const { isInsecure } = checkTarget(url, this.#endpoint, this.#options.env)
      const isHome = url.origin === request.url.origin
      if (!isHome && request.body !== undefined) throw new Error(`failed to authorize: the token server redirects to ${url.origin}`)
      const authorization = authorizations?.get(url.origin)
      const headers = { ...request.headers, ...(authorization !== undefined && { authorization }) }
      const response = await this.#options.transport.send({ ...request, url, headers }, isInsecure)
      this.#hasAnswered = true
      const { location } = response.headers
      if (![301, 302, 303, 307, 308].includes(response.status) || location === undefined || !URL.canParse(location, url.href))
        return response
      response.discard()
      if (redirects === redirectsMax) throw new Error(`${shown(request.url)}: stopped after ${redirectsMax} redirects`)
      url = new URL(location, url)
    }
  }
}

/** A redirect may also change the repository's name. Empty if the URL is not one of a registry's API. */
function scopeOf({ pathname }: URL): string {
  const name = /^\/v2\/(.+)\/(?:manifests|blobs)\/[^/]+$/.exec(pathname)?.[1]
  return name === undefined ? '' : `repository:${name}:pull`
}

async function rejection(response: Response): Promise<Denied> {
  const [challenge] = challengesOf(response.headers['www-authenticate'] ?? '')
  const said = challenge?.parameters.get('error')?.slice(0, 64)
  return new Denied(`${denied}: ${said === undefined ? await statusText(response) : `server message: ${said}`}: authorization failed`)
}

/** Parses the Retry-After header, which is a number of seconds or a date. */
function retryAfterMs({ headers }: Response): number {
  const text = headers['retry-after'] ?? ''
  return Math.max(0, /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - Date.now() || 0)
}

export async function bytesOf(response: Response, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of response.body) {
    size += chunk.length
    if (size > bytesMax) {
      response.discard()
      throw new Error(`the response from ${shown(response.url)} is larger than ${bytesMax} bytes`)
    }
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

export async function unexpected(method: string, response: Response, before = ''): Promise<Error> {
  const text = `${before}unexpected status from ${method} request to ${shown(response.url)}: ${await statusText(response)}`
  return [400, 401, 403].includes(response.status) ? new Denied(text) : new Error(text)
}

/** Includes the body only if it is a registry error, because the pod's author sees this text and the server could be anything. */
async function statusText(response: Response): Promise<string> {
  const waitMs = retryAfterMs(response)
  const status = `${response.status} ${STATUS_CODES[response.status] ?? ''}${waitMs > 0 ? `, retry after ${Math.ceil(waitMs / 1000)}s` : ''}`
  try {
    const [{ code, message = '' }] = JSON.parse((await bytesOf(response, errorBytesMax)).toString()).errors
    return /^[A-Z_]{1,40}$/.test(code) ? `${status} - Server message: ${code.toLowerCase()}: ${message.slice(0, 400)}` : status
  } catch {
    return status
  }
}
