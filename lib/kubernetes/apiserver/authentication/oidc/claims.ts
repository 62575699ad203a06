// Maps the claims of an OpenID Connect token to a user (apiserver, plugin/pkg/authenticator/token/oidc).

import { getOwn, setOwn } from '../../../../runtime/std/index.js'
import { type AuthConfigExpression, compileAuthConfigExpression } from '../../../cel/index.js'
import type { ClaimMapping, IssuerSettings } from '../configuration.js'
import type { User } from '../user.js'

export type OidcClaims = Readonly<Record<string, unknown>>

const expressionCache = new Map<string, AuthConfigExpression | string>()
const expressionsMax = 1024

/** Throws a descriptive error if the claims do not yield a valid user. */
export function userOfClaims(settings: IssuerSettings, claims: OidcClaims): User {
  const name = applyMapping(settings.username, claims)
  if (typeof name !== 'string' || name === '') throw new Error('no username')
  const isEmail = 'claim' in settings.username && settings.username.claim === 'email'
  if (isEmail && claims.email_verified !== undefined && claims.email_verified !== true)
    throw new Error('email not verified')
  const uid = settings.uid === undefined ? '' : applyMapping(settings.uid, claims)
  if (typeof uid !== 'string') throw new Error('uid is no text')
  const jti = typeof claims.jti === 'string' && claims.jti !== '' ? [`JTI=${claims.jti}`] : []
  const extra: Record<string, readonly string[]> =
    jti.length === 0 ? {} : { 'authentication.kubernetes.io/credential-id': jti }
  for (const { key, expression } of settings.extra) {
    const values = textsOf(evaluateExpression(expression, 'claims', claims))
    if (values.length > 0) setOwn(extra, key, values)
  }
  const groups = settings.groups === undefined ? [] : textsOf(applyMapping(settings.groups, claims))
  const user = { name, groups, ...(uid !== '' && { uid }), ...(Object.keys(extra).length > 0 && { extra }) }
  for (const { claim, value } of settings.requiredClaims)
    if (getOwn(claims, claim) !== value) throw new Error(`required claim ${claim}`)
  for (const { expression, message } of settings.claimRules)
    if (evaluateExpression(expression, 'claims', claims) !== true) throw new Error(message || expression)
  const userInfo = { username: name, uid, groups, extra }
  for (const { expression, message } of settings.userRules)
    if (evaluateExpression(expression, 'user', userInfo) !== true) throw new Error(message || expression)
  return user
}

function applyMapping(mapping: ClaimMapping, claims: OidcClaims): unknown {
  if ('expression' in mapping) return evaluateExpression(mapping.expression, 'claims', claims)
  const value = getOwn(claims, mapping.claim)
  if (typeof value === 'string') return mapping.prefix + value
  return Array.isArray(value) ? value.map(item => mapping.prefix + textOf(item)) : value
}

function evaluateExpression(expression: string, variable: 'claims' | 'user', subject: object): unknown {
  const name = `${variable} ${expression}`
  const compiled = expressionCache.get(name) ?? compileAuthConfigExpression(expression, variable)
  if (expressionCache.size >= expressionsMax) expressionCache.clear()
  expressionCache.set(name, compiled)
  if (typeof compiled === 'string') throw new Error(compiled)
  const result = compiled.evaluate(subject)
  if ('fault' in result) throw new Error(result.fault)
  return result.value
}

/** Normalizes a string, an array of strings or a missing value to an array of non-empty strings. */
function textsOf(value: unknown): readonly string[] {
  if (value === undefined || value === null || value === '') return []
  return [value]
    .flat()
    .map(textOf)
    .filter(text => text !== '')
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') throw new Error('a value is no text')
  return value
}
