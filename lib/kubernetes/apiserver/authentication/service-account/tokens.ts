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
import { oncePerEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import { type Authenticating, jwtPartOf, type TokenAuthenticator } from '../token-authenticator.js'
import { serviceAccount, type User } from '../user.js'

export const issuerDefault = `https://kubernetes.default.svc.${clusterDomain}`
/**
 * The token lifetime that pods request by default. As upstream, such a token is extended to a year, for clients that
 * never reload it.
 */
export const mountedSeconds = 3607
const tokenLengthMax = 16_384
/** Tolerance for clock skew, and grace period for objects that are being deleted. */
const leewaySeconds = 60
const form = /^[\w-]+\.[\w-]+\.[\w-]+$/

interface Reference {
  readonly name: string
  readonly uid: string
}

export interface Claims {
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

export type Bound = Omit<Claims['kubernetes.io'], 'warnafter'>
export type Grant = Pick<Claims, 'aud'> & { readonly bound: Bound; readonly seconds: number; readonly warnSeconds?: number | undefined }

/** Returns undefined if the signing key is missing or unusable. */
export function* issueToken(
  { ctx, signingKey, issuers: [iss = ''] }: Authenticating,
  { aud, bound, seconds, warnSeconds }: Grant
): Flow<string | undefined> {
  const key = signingKey && (yield* signingKey.publicKey())
  if (signingKey === undefined || key === undefined) return undefined
  const iat = Math.floor(ctx.clusterMs / 1000)
  const sub = serviceAccount(bound.namespace, bound.serviceaccount.name).name
  const own = warnSeconds === undefined ? bound : { ...bound, warnafter: iat + warnSeconds }
  const claims: Claims = { aud, exp: iat + seconds, iat, iss, jti: makeUid(ctx), 'kubernetes.io': own, nbf: iat, sub }
  return yield* signingKey.signed(`${encoded({ alg: key.algorithm, kid: key.id })}.${encoded(claims)}`)
}

export const accountTokens: TokenAuthenticator = {
  name: 'accounts',
  *holderOf(authentication, token, audiences) {
    const { ctx, signingKey } = authentication
    if (signingKey === undefined || token.length > tokenLengthMax || !form.test(token)) return undefined
    if (!(yield* signingKey.isGenuine(token))) return undefined
    const claims = jwtPartOf<Claims>(token.split('.')[1] ?? '')
    if (claims === undefined || !isCurrent(claims, authentication, ctx.clusterMs / 1000)) return undefined
    const meant = audiences.filter(one => claims.aud.includes(one))
    if (meant.length === 0 || !(yield* stands(authentication, claims['kubernetes.io']))) return undefined
    return { ...accountOf(claims), audiences: meant }
  }
}

/**
 * Whether the claims are those of a currently valid service account token. With a shared store, a token that was valid
 * when it was issued is accepted even if the issuing server's clock is ahead.
 */
function isCurrent({ iss, exp, iat, nbf, 'kubernetes.io': own }: Claims, { issuers, isShared }: Authenticating, now: number): boolean {
  const hasBegun = nbf <= now + leewaySeconds || (isShared === true && nbf <= iat)
  return issuers.includes(iss) && own?.serviceaccount !== undefined && exp + leewaySeconds > now && hasBegun
}

function accountOf({ jti, 'kubernetes.io': { namespace, serviceaccount: account, pod, node } }: Claims): User {
  const extra: Record<string, readonly string[]> = { 'authentication.kubernetes.io/credential-id': [`JTI=${jti}`] }
  for (const [what, reference] of Object.entries({ node, pod })) {
    if (reference === undefined) continue
    extra[`authentication.kubernetes.io/${what}-name`] = [reference.name]
    extra[`authentication.kubernetes.io/${what}-uid`] = [reference.uid]
  }
  return { ...serviceAccount(namespace, account.name), uid: account.uid, extra }
}

/** Whether all objects that the token is bound to still exist. For a token bound to a pod, the node is not checked. */
function* stands(reader: CacheReader, { namespace, serviceaccount: account, pod, secret, node }: Bound): Flow<boolean> {
  const lives = function* (plural: string, reference: Reference | undefined, within = namespace): Flow<boolean> {
    return reference === undefined || (yield* entryAnew(reader, plural, within, reference)) !== undefined
  }
  if (!(yield* lives('serviceaccounts', account)) || !(yield* lives('secrets', secret))) return false
  return pod === undefined ? yield* lives('nodes', node, '') : yield* lives('pods', pod)
}

/**
 * Finds an object that has not been deleted. On a miss, it waits for the cache to catch up and tries again, because the
 * object may have just been created.
 */
export function* entryAnew(
  reader: CacheReader,
  plural: string,
  namespace: string,
  { name, uid }: { readonly name: string; readonly uid?: string }
): Flow<Entry | undefined> {
  const find = (): Entry | undefined => {
    const entry = entryOf(reader, plural, namespace, name)
    if (entry === undefined) return undefined
    const head = headOf(entry)
    return isOver(head, reader.ctx.clusterMs) || (uid !== undefined && head.uid !== uid) ? undefined : entry
  }
  const found = find()
  if (found !== undefined) return found
  yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
  return find()
}

const isOver = ({ deletionTimestamp }: Head, nowMs: number): boolean =>
  deletionTimestamp !== undefined && (parseTime(deletionTimestamp) ?? 0) < nowMs - leewaySeconds * 1000

type Head = Pick<ApiObject['metadata'], 'uid' | 'deletionTimestamp'>

/** This is cached, because every request with a token checks its account and its pod. */
const headOf = oncePerEntry((entry): Head => {
  const { uid, deletionTimestamp } = entry.object().metadata
  return { ...(uid !== undefined && { uid }), ...(deletionTimestamp !== undefined && { deletionTimestamp }) }
})

function entryOf({ catalogue, cache }: CacheReader, plural: string, namespace: string, name: string): Entry | undefined {
  const resource = catalogue.get('', 'v1', plural)
  return resource && cache.cacherOf(resource.stored).get(keyOf(resource, namespace, name))
}

/** Returns the reference to a pod's node, for the claims of the pod's token. */
export function nodeOf(reader: CacheReader, { spec }: Pod): Reference | undefined {
  const entry = spec.nodeName === undefined ? undefined : entryOf(reader, 'nodes', '', spec.nodeName)
  const uid = entry && headOf(entry).uid
  return uid === undefined ? undefined : { name: spec.nodeName as string, uid }
}

const encoded = (value: object): string => encodeBase64Url(new TextEncoder().encode(JSON.stringify(value)))
