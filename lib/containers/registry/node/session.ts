// Sends requests to one registry endpoint with one set of credentials. It handles challenges, tokens, redirects and
// retries.
//
// Credentials and tokens are sent only to their own origin and to the realm that it names. They never follow a
// redirect, so a registry behind a redirect is authorized separately.

import { STATUS_CODES } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseChallenges, parseJsonObject, type RegistryCredentials } from '../index.js'
import { checkTarget, type Env, type RegistryEndpoint } from './endpoints.js'
import {
  basicAuthHeader,
  NetworkError,
  type RegistryRequest,
  type RegistryResponse,
  type RegistryTransport,
  redactUrl
} from './transport.js'

export const triesMax = 4
const firstWaitMs = 250
const retryAfterMsMax = 60_000
const redirectsMax = 10
const challengesMax = 8 // This limit applies to one request, across all the registries that it is redirected to.
const tokenBytesMax = 1 << 20
const errorBytesMax = 64 << 10
const retryableStatuses = [408, 429, 500, 502, 503, 504]
const deniedMessage = 'pull access denied, repository does not exist or may require authorization'

/** The request was denied, but may succeed with other credentials. */
export class AccessDeniedError extends Error {}

export interface SessionOptions {
  readonly endpoint: RegistryEndpoint
  /** The token scope, in the form `repository:NAME:pull`. */
  readonly scope: string
  /** Returns the credentials. It is called only after the server sends a challenge. */
  readonly credentials: () => Promise<RegistryCredentials | undefined>
  /** Returns the user's login for another registry, to which the endpoint has redirected. */
  readonly loginAt: (registry: string) => Promise<RegistryCredentials | undefined>
  readonly transport: RegistryTransport
  readonly env: Env
}

/** Values of the Authorization header, by origin. */
type Authorizations = Map<string, string>

export class RegistrySession {
  readonly #options: SessionOptions
  #endpoint: RegistryEndpoint
  #hasResponded = false
  readonly #authorizations: Authorizations = new Map()

  constructor(options: SessionOptions) {
    this.#options = options
    this.#endpoint = options.endpoint
  }

  /** Sends a request for a path relative to the endpoint, and handles any authentication challenges. */
  async send(method: 'HEAD' | 'GET', path: string, headers: RegistryRequest['headers']): Promise<RegistryResponse> {
    const send = () =>
      this.#sendWithRetries({ method, url: new URL(`./${path}`, this.#endpoint.url), headers }, this.#authorizations)
    let response = await send().catch(error => {
      const { isInsecure, url } = this.#endpoint
      if (!(error instanceof NetworkError) || this.#hasResponded || !isInsecure || url.protocol === 'http:') throw error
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
        this.#authorizations.set(url.origin, await this.#authorize(response, login))
      } catch (error) {
        if (!(error instanceof AccessDeniedError) || this.#isEndpointOrigin(url)) throw error
        if (logins.length > 0) continue
        throw new AccessDeniedError(
          `redirected to ${url.host}: ${error.message}; if it is private, run \`docker login ${url.host}\``
        )
      }
      response = await send()
    }
    return response
  }

  #isEndpointOrigin(url: URL): boolean {
    return url.origin === this.#endpoint.url.origin
  }

  /** A CDN also returns 401 for an expired signature, but without a realm. */
  #isChallenge({ status, url, headers }: RegistryResponse): boolean {
    return status === 401 && (this.#isEndpointOrigin(url) || /\brealm\s*=/i.test(headers['www-authenticate'] ?? ''))
  }

  /**
   * For another registry, try the user's login and then anonymous access, so that a stale login does not block a public
   * image.
   */
  async #loginsFor(url: URL): Promise<SessionOptions['credentials'][]> {
    if (this.#isEndpointOrigin(url)) return [this.#options.credentials]
    const userCredentials = scopeOf(url) === '' ? undefined : await this.#options.loginAt(url.host)
    return [...(userCredentials === undefined ? [] : [async () => userCredentials]), async () => undefined]
  }

  backOff(tries: number, requestedDelayMs = 0): Promise<void> {
    return sleep(Math.max(requestedDelayMs, firstWaitMs * 2 ** (tries - 1)), undefined, {
      signal: this.#options.transport.closed
    })
  }

  async #authorize({ url, headers }: RegistryResponse, login: SessionOptions['credentials']): Promise<string> {
    const challenges = parseChallenges(headers['www-authenticate'] ?? '')
    const bearer = challenges.find(({ scheme }) => scheme === 'bearer')
    if (bearer === undefined && !challenges.some(({ scheme }) => scheme === 'basic'))
      throw new AccessDeniedError(`${deniedMessage}: 401 Unauthorized`)
    const credentials = (await login()) ?? {}
    const scope = this.#isEndpointOrigin(url) ? this.#options.scope : scopeOf(url)
    if (credentials.registryToken) return `Bearer ${credentials.registryToken}`
    if (bearer !== undefined) return `Bearer ${await this.#fetchToken(bearer.parameters, scope, credentials)}`
    if (!credentials.password)
      throw new AccessDeniedError(`${deniedMessage}: authorization failed: no basic auth credentials`)
    return basicAuthHeader(credentials.username ?? '', credentials.password)
  }

  /**
   * Fetches a bearer token (https://distribution.github.io/distribution/spec/auth/). A password is sent with GET, which
   * every server supports, and a refresh token with POST.
   */
  async #fetchToken(
    challenge: ReadonlyMap<string, string>,
    requiredScope: string,
    credentials: RegistryCredentials
  ): Promise<string> {
    const { username = '', password, identityToken } = credentials
    const [realm = '', service] = [challenge.get('realm'), challenge.get('service')]
    if (!URL.canParse(realm)) throw new Error('failed to authorize: no realm specified for token auth challenge')
    const url = new URL(realm)
    const scopes = [...new Set([requiredScope, ...(challenge.get('scope')?.split(' ') ?? [])])].filter(Boolean)
    let response: RegistryResponse
    if (identityToken) {
      const form = {
        grant_type: 'refresh_token',
        refresh_token: identityToken,
        client_id: 'kabuki',
        scope: scopes.join(' ')
      }
      const body = new URLSearchParams({ ...form, service: service ?? '' }).toString()
      response = await this.#sendWithRetries({
        method: 'POST',
        url,
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
        body
      })
    } else {
      if (service !== undefined) url.searchParams.append('service', service)
      for (const scope of scopes) url.searchParams.append('scope', scope)
      response = await this.#sendWithRetries(
        { method: 'GET', url, headers: {} },
        new Map(password ? [[url.origin, basicAuthHeader(username, password)]] : [])
      )
    }
    const failed = `failed to authorize: failed to fetch ${identityToken || password ? 'oauth' : 'anonymous'} token`
    if (response.status !== 200)
      throw await unexpectedStatusError(identityToken ? 'POST' : 'GET', response, `${failed}: `)
    const tokenResponse = parseJsonObject((await readBody(response, tokenBytesMax)).toString(), `${failed}: the answer`)
    const token = tokenResponse.token || tokenResponse.access_token
    if (typeof token !== 'string' || !/^[ -~]+$/.test(token))
      throw new Error(`${failed}: authorization server did not include a token in the response`)
    return token
  }

  async #sendWithRetries(request: RegistryRequest, authorizations?: Authorizations): Promise<RegistryResponse> {
    for (let tries = 1; ; tries++) {
      let requestedDelayMs = 0
      try {
        const response = await this.#sendFollowingRedirects(request, authorizations)
        requestedDelayMs = retryAfterMs(response)
        // A failed HEAD is retried only if the server sent Retry-After. Otherwise the caller falls back to GET, which
        // returns the error details.
        const isLast =
          tries === triesMax ||
          requestedDelayMs > retryAfterMsMax ||
          (request.method === 'HEAD' && requestedDelayMs === 0)
        if (!retryableStatuses.includes(response.status) || isLast) return response
        response.discard()
      } catch (error) {
        const mayBePlain = !this.#hasResponded && this.#endpoint.isInsecure && request.url.protocol === 'https:'
        if (!(error instanceof NetworkError && error.isTransient) || tries === triesMax || mayBePlain) throw error
      }
      await this.backOff(tries, requestedDelayMs)
    }
  }

  async #sendFollowingRedirects(
    request: RegistryRequest,
    authorizations: Authorizations | undefined
  ): Promise<RegistryResponse> {
    for (let { url } = request, redirects = 0; ; redirects++) {
      const { isInsecure } = checkTarget(url, this.#endpoint, this.#options.env)
      const isSameOrigin = url.origin === request.url.origin
      if (!isSameOrigin && request.body !== undefined)
        throw new Error(`failed to authorize: the token server redirects to ${url.origin}`)
      const authorization = authorizations?.get(url.origin)
      const headers = { ...request.headers, ...(authorization !== undefined && { authorization }) }
      const response = await this.#options.transport.send({ ...request, url, headers }, isInsecure)
      this.#hasResponded = true
      const { location } = response.headers
      if (
        ![301, 302, 303, 307, 308].includes(response.status) ||
        location === undefined ||
        !URL.canParse(location, url.href)
      )
        return response
      response.discard()
      if (redirects === redirectsMax)
        throw new Error(`${redactUrl(request.url)}: stopped after ${redirectsMax} redirects`)
      url = new URL(location, url)
    }
  }
}

/**
 * Returns the token scope for the repository in a URL, which a redirect may have changed. Returns '' if the URL is not
 * that of a manifest or blob.
 */
function scopeOf({ pathname }: URL): string {
  const name = /^\/v2\/(.+)\/(?:manifests|blobs)\/[^/]+$/.exec(pathname)?.[1]
  return name === undefined ? '' : `repository:${name}:pull`
}

async function rejection(response: RegistryResponse): Promise<AccessDeniedError> {
  const [challenge] = parseChallenges(response.headers['www-authenticate'] ?? '')
  const serverError = challenge?.parameters.get('error')?.slice(0, 64)
  return new AccessDeniedError(
    `${deniedMessage}: ${serverError === undefined ? await statusText(response) : `server message: ${serverError}`}: authorization failed`
  )
}

/** Parses the Retry-After header, which is a number of seconds or a date. */
function retryAfterMs({ headers }: RegistryResponse): number {
  const text = headers['retry-after'] ?? ''
  return Math.max(0, /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - Date.now() || 0)
}

export async function readBody(response: RegistryResponse, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of response.body) {
    size += chunk.length
    if (size > bytesMax) {
      response.discard()
      throw new Error(`the response from ${redactUrl(response.url)} is larger than ${bytesMax} bytes`)
    }
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

export async function unexpectedStatusError(method: string, response: RegistryResponse, prefix = ''): Promise<Error> {
  const text = `${prefix}unexpected status from ${method} request to ${redactUrl(response.url)}: ${await statusText(response)}`
  return [400, 401, 403].includes(response.status) ? new AccessDeniedError(text) : new Error(text)
}

/**
 * Includes the body only if it is a registry error, because the pod's author sees this text and the server could be
 * anything.
 */
async function statusText(response: RegistryResponse): Promise<string> {
  const waitMs = retryAfterMs(response)
  const status = `${response.status} ${STATUS_CODES[response.status] ?? ''}${waitMs > 0 ? `, retry after ${Math.ceil(waitMs / 1000)}s` : ''}`
  try {
    const [{ code, message = '' }] = JSON.parse((await readBody(response, errorBytesMax)).toString()).errors
    return /^[A-Z_]{1,40}$/.test(code)
      ? `${status} - Server message: ${code.toLowerCase()}: ${message.slice(0, 400)}`
      : status
  } catch {
    return status
  }
}
