// The agnhost subcommands that call the API, using the credentials in /var/run/secrets/kubernetes.io/serviceaccount.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { decodeBase64Url, formatPem, sha256 } from '../../../runtime/std/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { exitOnTermination } from '../web/http-server.js'

const tokenFile = '/var/run/secrets/kubernetes.io/serviceaccount/token'
const oidcTokenFile = '/var/run/secrets/tokens/sa-token'
const audience = 'oidc-discovery-test'
const timeoutMs = 10_000
const decoder = new TextDecoder()

function* readToken(process: ProgramContext, file: string): Flow<string | undefined> {
  const entry = yield* process.readEntry(file)
  return entry?.kind === 'file' ? decoder.decode(entry.bytes) : undefined
}

const digest = (token: string): string => sha256(`salt|Bearer ${token}`).toBase64()

/** Returns the response body, or undefined unless the status is 200. */
function* getFromApi(process: ProgramContext, path: string, token: string | undefined): Flow<string | undefined> {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const response = yield* process.fetch({
    scheme: 'https',
    host,
    port: Number(port),
    method: 'GET',
    path,
    headers,
    timeoutMs
  })
  return response?.status === 200 ? decoder.decode(response.body) : undefined
}

/**
 * Polls /healthz, and rereads the token each time. It logs only a hash of the token, which tests use to detect
 * rotation.
 */
export function inClusterClient(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const intervalMs = new GoFlags(args, 'poll-interval').number('poll-interval', 30) * 1000
  process.err('started')
  process.run(
    (function* (): Flow<void> {
      for (;;) {
        yield* sleep('cluster', intervalMs)
        process.err('calling /healthz')
        const token = yield* readToken(process, tokenFile)
        process.err(`authz_header=${token === undefined ? '<empty>' : digest(token)}`)
        if ((yield* getFromApi(process, '/healthz', token)) !== undefined) continue
        process.err('status=failed')
        process.err('error checking /healthz')
      }
    })()
  )
  return { signal: exitOnTermination(process) }
}

interface Claims {
  readonly iss?: string
  readonly aud?: readonly string[] | string
  readonly exp?: number
}

interface Key {
  readonly kid?: string
  readonly x?: string
  readonly y?: string
}

/** Validates the pod's token as a third party would, using the issuer's discovery document and public keys. */
export function* issuerDiscovery(process: ProgramContext): Flow<ProgramHandlers> {
  const raw = yield* readToken(process, oidcTokenFile)
  const error =
    raw === undefined ? `open ${oidcTokenFile}: no such file or directory` : yield* validateToken(process, raw.trim())
  if (error !== undefined) process.err(error)
  process.exit(error === undefined ? 0 : 1)
  return {}
}

function* validateToken(process: ProgramContext, raw: string): Flow<string | undefined> {
  process.err('OK: Got token')
  process.err('validating with in-cluster discovery')
  const [head = '', body = '', signature = ''] = raw.split('.')
  const claims = decodeJwtSegment<Claims>(body)
  const { kid } = decodeJwtSegment<Key>(head)
  process.err(`OK: got issuer ${claims.iss}`)
  const apiToken = yield* readToken(process, tokenFile)
  const document = yield* getFromApi(process, '/.well-known/openid-configuration', apiToken)
  const discovery =
    document === undefined ? undefined : (JSON.parse(document) as { issuer?: string; jwks_uri?: string })
  if (discovery === undefined || discovery.issuer !== claims.iss)
    return `failed to validate with in-cluster discovery: issuer ${discovery?.issuer}`
  process.err(`OK: Constructed OIDC provider for issuer ${claims.iss}`)
  const keys = yield* getFromApi(process, (discovery.jwks_uri ?? '').replace(/^https:\/\/[^/]+/, ''), apiToken)
  const key =
    keys === undefined
      ? undefined
      : (JSON.parse(keys) as { keys: readonly Key[] }).keys.find(candidate => candidate.kid === kid)
  if (key === undefined || !(yield* process.verifySignature(`${head}.${body}`, signature, pemOf(key))))
    return 'failed to verify signature'
  if (![claims.aud].flat().includes(audience))
    return `expected audience ${JSON.stringify(audience)} got ${JSON.stringify(claims.aud)}`
  if ((claims.exp ?? 0) * 1000 < process.nowMs) return 'token is expired'
  process.err('OK: Validated signature on JWT')
  process.err('OK: Got valid claims from token!')
  return undefined
}

const decodeJwtSegment = <T>(part: string): T => JSON.parse(decoder.decode(decodeBase64Url(part))) as T

/** The DER bytes that precede the two coordinates in a P-256 public key (RFC 5480). */
const p256KeyPrefix = [
  48, 89, 48, 19, 6, 7, 42, 134, 72, 206, 61, 2, 1, 6, 8, 42, 134, 72, 206, 61, 3, 1, 7, 3, 66, 0, 4
]

function pemOf({ x = '', y = '' }: Key): string {
  const bytes = Uint8Array.of(...p256KeyPrefix, ...decodeBase64Url(x), ...decodeBase64Url(y))
  return formatPem({ type: 'PUBLIC KEY', bytes })
}
