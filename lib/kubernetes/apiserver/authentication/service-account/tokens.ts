// Issues and authenticates service account tokens, which are JWTs signed by this cluster. Claims, checks and messages
// follow upstream (pkg/serviceaccount/claims.go). A server without a signing key does not issue, accept or mount
// tokens.
//
// A token becomes invalid when the account, pod, secret or node that it is bound to is deleted.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { encodeBase64Url } from '../../../../runtime/std/index.js'
import { clusterDomain, type Pod } from '../../../kinds/index.js'
import { type ApiObject, parseTime } from '../../../object/index.js'
import { keyOf } from '../../resources/catalogue.js'
import { makeUid } from '../../resources/uid.js'
import { memoizePerEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import { type AuthenticationContext, decodeJwtSegment, type TokenAuthenticator } from '../token-authenticator.js'
import { serviceAccount, type User } from '../user.js'

export const issuerDefault = `https://kubernetes.default.svc.${clusterDomain}`
/**
 * The token lifetime that pods request by default. As upstream, such a token is extended to a year, for clients that
 * never reload it.
 */
export const mountedTokenSeconds = 3607
const tokenLengthMax = 16_384
/** Tolerance for clock skew, and grace period for objects that are being deleted. */
const leewaySeconds = 60
const jwtPattern = /^[\w-]+\.[\w-]+\.[\w-]+$/

interface Reference {
  readonly name: string
  readonly uid: string
}

export interface ServiceAccountClaims {
  readonly aud: readonly string[]
  readonly exp: number // All times in the claims are in seconds.
  readonly iat: number
  readonly iss: string
  readonly jti: string
  readonly 'kubernetes.io': {
    readonly namespace: string
    readonly node?: Reference
    readonly pod?: Reference
    readonly secret?: Reference
    readonly serviceaccount: Reference
    /** The time by which the client should have switched to a newer token. */
    readonly warnafter?: number
  }
  readonly nbf: number
  readonly sub: string
}

export type BoundObjects = Omit<ServiceAccountClaims['kubernetes.io'], 'warnafter'>
export type TokenGrant = Pick<ServiceAccountClaims, 'aud'> & {
  readonly bound: BoundObjects
  readonly seconds: number
  readonly warnSeconds?: number | undefined
}

/** Returns undefined if the signing key is missing or unusable. */
export function* issueToken(
  { ctx, signingKey, issuers: [iss = ''] }: AuthenticationContext,
  { aud, bound, seconds, warnSeconds }: TokenGrant
): Flow<string | undefined> {
  const key = signingKey && (yield* signingKey.publicKey())
  if (signingKey === undefined || key === undefined) return undefined
  const iat = Math.floor(ctx.clusterMs / 1000)
  const sub = serviceAccount(bound.namespace, bound.serviceaccount.name).name
  const privateClaims = warnSeconds === undefined ? bound : { ...bound, warnafter: iat + warnSeconds }
  const claims: ServiceAccountClaims = {
    aud,
    exp: iat + seconds,
    iat,
    iss,
    jti: makeUid(ctx),
    'kubernetes.io': privateClaims,
    nbf: iat,
    sub
  }
  return yield* signingKey.sign(`${encodeSegment({ alg: key.algorithm, kid: key.id })}.${encodeSegment(claims)}`)
}

export const accountTokens: TokenAuthenticator = {
  name: 'accounts',
  *authenticateToken(authentication, token, audiences) {
    const { ctx, signingKey } = authentication
    if (signingKey === undefined || token.length > tokenLengthMax || !jwtPattern.test(token)) return undefined
    if (!(yield* signingKey.hasValidSignature(token))) return undefined
    const claims = decodeJwtSegment<ServiceAccountClaims>(token.split('.')[1] ?? '')
    if (claims === undefined || !isCurrent(claims, authentication, ctx.clusterMs / 1000)) return undefined
    const matching = audiences.filter(audience => claims.aud.includes(audience))
    if (matching.length === 0 || !(yield* boundObjectsExist(authentication, claims['kubernetes.io']))) return undefined
    return { ...accountOf(claims), audiences: matching }
  }
}

/**
 * Whether the claims are those of a currently valid service account token. With a shared store, a token that was valid
 * when it was issued is accepted even if the issuing server's clock is ahead.
 */
function isCurrent(
  { iss, exp, iat, nbf, 'kubernetes.io': privateClaims }: ServiceAccountClaims,
  { issuers, isShared }: AuthenticationContext,
  now: number
): boolean {
  const hasStarted = nbf <= now + leewaySeconds || (isShared === true && nbf <= iat)
  return issuers.includes(iss) && privateClaims?.serviceaccount !== undefined && exp + leewaySeconds > now && hasStarted
}

function accountOf({
  jti,
  'kubernetes.io': { namespace, serviceaccount: account, pod, node }
}: ServiceAccountClaims): User {
  const extra: Record<string, readonly string[]> = { 'authentication.kubernetes.io/credential-id': [`JTI=${jti}`] }
  for (const [kind, reference] of Object.entries({ node, pod })) {
    if (reference === undefined) continue
    extra[`authentication.kubernetes.io/${kind}-name`] = [reference.name]
    extra[`authentication.kubernetes.io/${kind}-uid`] = [reference.uid]
  }
  return { ...serviceAccount(namespace, account.name), uid: account.uid, extra }
}

/** Whether all objects that the token is bound to still exist. For a token bound to a pod, the node is not checked. */
function* boundObjectsExist(
  reader: CacheReader,
  { namespace, serviceaccount: account, pod, secret, node }: BoundObjects
): Flow<boolean> {
  const exists = function* (plural: string, reference: Reference | undefined, inNamespace = namespace): Flow<boolean> {
    return reference === undefined || (yield* findLiveEntry(reader, plural, inNamespace, reference)) !== undefined
  }
  if (!(yield* exists('serviceaccounts', account)) || !(yield* exists('secrets', secret))) return false
  return pod === undefined ? yield* exists('nodes', node, '') : yield* exists('pods', pod)
}

/**
 * Finds an object, unless its deletion timestamp passed more than `leewaySeconds` ago or its UID differs. On a miss, it
 * waits for the cache to catch up and tries again, because the object may have just been created.
 */
export function* findLiveEntry(
  reader: CacheReader,
  plural: string,
  namespace: string,
  { name, uid }: { readonly name: string; readonly uid?: string }
): Flow<CacheEntry | undefined> {
  const find = (): CacheEntry | undefined => {
    const entry = entryOf(reader, plural, namespace, name)
    if (entry === undefined) return undefined
    const metadata = lifecycleMetadataOf(entry)
    return isDeleted(metadata, reader.ctx.clusterMs) || (uid !== undefined && metadata.uid !== uid) ? undefined : entry
  }
  const found = find()
  if (found !== undefined) return found
  yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
  return find()
}

const isDeleted = ({ deletionTimestamp }: LifecycleMetadata, nowMs: number): boolean =>
  deletionTimestamp !== undefined && (parseTime(deletionTimestamp) ?? 0) < nowMs - leewaySeconds * 1000

type LifecycleMetadata = Pick<ApiObject['metadata'], 'uid' | 'deletionTimestamp'>

/** This is cached, because every request with a token checks its account and its pod. */
const lifecycleMetadataOf = memoizePerEntry((entry): LifecycleMetadata => {
  const { uid, deletionTimestamp } = entry.object().metadata
  return { ...(uid !== undefined && { uid }), ...(deletionTimestamp !== undefined && { deletionTimestamp }) }
})

function entryOf(
  { catalogue, cache }: CacheReader,
  plural: string,
  namespace: string,
  name: string
): CacheEntry | undefined {
  const resource = catalogue.get('', 'v1', plural)
  return resource && cache.cacherOf(resource.stored).get(keyOf(resource, namespace, name))
}

/** Returns the reference to a pod's node, for the claims of the pod's token. */
export function nodeOf(reader: CacheReader, { spec }: Pod): Reference | undefined {
  const entry = spec.nodeName === undefined ? undefined : entryOf(reader, 'nodes', '', spec.nodeName)
  const uid = entry && lifecycleMetadataOf(entry).uid
  return uid === undefined ? undefined : { name: spec.nodeName as string, uid }
}

const encodeSegment = (value: object): string => encodeBase64Url(new TextEncoder().encode(JSON.stringify(value)))
