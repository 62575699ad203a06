// Parses the file of `--authentication-config`, which lists the accepted token issuers and maps their claims to users
// (apiserver.config.k8s.io/v1; apiserver, pkg/apis/apiserver/validation).

import { compileAuthConfigExpression } from '../../cel/index.js'
import { ConfigReader } from '../../object/index.js'

/** The source of a user attribute: a claim with a prefix, or the value of an expression. */
export type ClaimMapping = { readonly claim: string; readonly prefix: string } | { readonly expression: string }

export interface TokenRule {
  readonly expression: string
  readonly message: string
}

/** An issuer whose tokens are accepted. */
export interface IssuerSettings {
  readonly url: string
  /** The URL of the discovery document. If empty, the standard OpenID Connect location is used. */
  readonly discoveryUrl: string
  /** The CA of the issuer's server certificate. If empty, the system's CAs are used. */
  readonly caPem: string
  /** A token must be meant for one of these audiences. */
  readonly audiences: readonly string[]
  readonly algorithms: readonly string[]
  readonly username: ClaimMapping
  readonly groups?: ClaimMapping | undefined
  readonly uid?: ClaimMapping | undefined
  readonly extra: readonly { readonly key: string; readonly expression: string }[]
  readonly requiredClaims: readonly { readonly claim: string; readonly value: string }[]
  readonly claimRules: readonly TokenRule[]
  readonly userRules: readonly TokenRule[]
}

/** Whether anonymous requests are allowed, and for which paths. */
export interface AnonymousAuthSettings {
  readonly isAllowed: boolean
  readonly paths?: readonly string[] | undefined
}

export interface AuthenticationConfiguration {
  readonly issuers: readonly IssuerSettings[]
  /** If absent, the flags decide. */
  readonly anonymity?: AnonymousAuthSettings | undefined
}

export type ParsedAuthenticationConfig =
  | { readonly ok: true; readonly configuration: AuthenticationConfiguration }
  | { readonly ok: false; readonly faults: readonly string[] }

export const signingAlgorithms = ['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512', 'PS256', 'PS384', 'PS512']
const issuersMax = 64

/** `value` is the parsed content of the file. */
export function parseAuthenticationConfig(value: unknown): ParsedAuthenticationConfig {
  const fields = new ConfigReader(value)
  const versions = ['v1', 'v1beta1', 'v1alpha1'].map(version => `apiserver.config.k8s.io/${version}`)
  if (!versions.includes(String(fields.raw('apiVersion')))) fields.fault('apiVersion', `must be ${versions[0]}`)
  if (fields.raw('kind') !== 'AuthenticationConfiguration') fields.fault('kind', 'must be AuthenticationConfiguration')
  const issuers = fields.maps('jwt').map(issuerOf)
  if (issuers.length > issuersMax) fields.fault('jwt', `must have at most ${issuersMax} items`)
  const duplicate = issuers.find(({ url }, index) => issuers.findIndex(other => other.url === url) !== index)
  if (duplicate !== undefined) fields.fault('jwt', `has the issuer ${JSON.stringify(duplicate.url)} twice`)
  const anonymity = fields.raw('anonymous') === undefined ? undefined : anonymityOf(fields.map('anonymous'))
  fields.end()
  return fields.faults.length === 0
    ? { ok: true, configuration: { issuers, anonymity } }
    : { ok: false, faults: fields.faults }
}

function anonymityOf(fields: ConfigReader): AnonymousAuthSettings {
  const isAllowed = fields.flag('enabled', false)
  const paths = fields.maps('conditions').map(condition => {
    const path = condition.text('path')
    condition.end()
    return path
  })
  if (!isAllowed && paths.length > 0)
    fields.fault('conditions', 'enabled should be set to true when conditions are defined')
  fields.end()
  return { isAllowed, ...(paths.length > 0 && { paths }) }
}

function issuerOf(fields: ConfigReader): IssuerSettings {
  const issuer = fields.map('issuer')
  const url = urlOf(issuer, 'url')
  const discoveryUrl = urlOf(issuer, 'discoveryURL')
  if (url === '') issuer.fault('url', 'is missing')
  else if (url.replace(/\/+$/, '') === discoveryUrl.replace(/\/+$/, ''))
    issuer.fault('discoveryURL', 'must be different from URL')
  const audiences = issuer.texts('audiences')
  if (audiences.length === 0 || audiences.includes(''))
    issuer.fault('audiences', 'at least one is required, and none may be empty')
  const policy = issuer.text('audienceMatchPolicy', ['', 'MatchAny'])
  if (audiences.length > 1 && policy !== 'MatchAny')
    issuer.fault('audienceMatchPolicy', 'must be MatchAny for multiple audiences')
  const caPem = issuer.text('certificateAuthority')
  issuer.end()
  const rules = fields.maps('claimValidationRules').map(claimRuleOf)
  const mappings = fields.map('claimMappings')
  const username = mappingOf(mappings.map('username'), true)
  const settings: IssuerSettings = {
    url,
    discoveryUrl,
    caPem,
    audiences,
    algorithms: signingAlgorithms,
    username: username ?? { claim: '', prefix: '' },
    groups: mappingOf(mappings.map('groups'), true),
    uid: mappingOf(mappings.map('uid'), false),
    extra: mappings.maps('extra').map(extraOf),
    requiredClaims: rules.flatMap(rule => ('claim' in rule ? [rule] : [])),
    claimRules: rules.flatMap(rule => ('expression' in rule ? [rule] : [])),
    userRules: fields.maps('userValidationRules').map(rule => ruleOf(rule, 'user'))
  }
  if (username === undefined) mappings.fault('username', 'claim or expression is required')
  checkEmail(mappings, settings)
  mappings.end()
  fields.end()
  return settings
}

function urlOf(fields: ConfigReader, name: string): string {
  const text = fields.text(name)
  if (text !== '' && !/^https:\/\/[^/?#@\s]+(?:\/[^?#\s]*)?$/.test(text))
    fields.fault(name, 'must be an https URL without a user, a query or a fragment')
  return text
}

function readExpression(fields: ConfigReader, name: string, variable: 'claims' | 'user'): string {
  const expression = fields.text(name)
  const result = expression === '' ? undefined : compileAuthConfigExpression(expression, variable)
  if (typeof result === 'string') fields.fault(name, result)
  return expression
}

function mappingOf(fields: ConfigReader, hasPrefix: boolean): ClaimMapping | undefined {
  const claim = fields.text('claim')
  const expression = readExpression(fields, 'expression', 'claims')
  const prefix = hasPrefix ? fields.raw('prefix') : undefined
  if (claim !== '' && expression !== '') fields.fault('', "claim and expression can't both be set")
  if (expression !== '' && prefix !== undefined) fields.fault('prefix', "can't be set when expression is set")
  if (hasPrefix && claim !== '' && prefix === undefined)
    fields.fault('prefix', "is required when claim is set; it can be ''")
  fields.end()
  if (expression !== '') return { expression }
  return claim === '' ? undefined : { claim, prefix: hasPrefix ? fields.text('prefix') : '' }
}

function claimRuleOf(fields: ConfigReader): TokenRule | { readonly claim: string; readonly value: string } {
  const claim = fields.text('claim')
  const value = fields.text('requiredValue')
  if (claim === '') return ruleOf(fields, 'claims')
  if (fields.text('expression') !== '') fields.fault('', "claim and expression can't both be set")
  fields.end()
  return { claim, value }
}

function ruleOf(fields: ConfigReader, variable: 'claims' | 'user'): TokenRule {
  const expression = readExpression(fields, 'expression', variable)
  if (expression === '') fields.fault('expression', 'is missing')
  const message = fields.text('message')
  fields.end()
  return { expression, message }
}

const keyPattern = /^[a-z0-9.-]+\.[a-z0-9.-]+\/\S+$/
const reserved = /(?:^|\.)(?:k8s|kubernetes)\.io\//

function extraOf(fields: ConfigReader): { readonly key: string; readonly expression: string } {
  const key = fields.text('key')
  if (!keyPattern.test(key) || key !== key.toLowerCase())
    fields.fault('key', 'must be a domain-prefixed path in lower case, such as example.org/foo')
  else if (reserved.test(key))
    fields.fault('key', 'k8s.io, kubernetes.io and their subdomains are reserved for Kubernetes use')
  const expression = readExpression(fields, 'valueExpression', 'claims')
  if (expression === '') fields.fault('valueExpression', 'is missing')
  fields.end()
  return { key, expression }
}

/**
 * A username from `claims.email` requires a check of `email_verified`, because users can enter an address that is not
 * theirs.
 */
function checkEmail(fields: ConfigReader, { username, extra, claimRules }: IssuerSettings): void {
  if (!('expression' in username) || !/claims\.email\b(?!_)/.test(username.expression)) return
  const others = [username, ...extra, ...claimRules]
  if (others.some(({ expression }) => /claims\.\??email_verified\b/.test(expression))) return
  fields.fault(
    'username.expression',
    'uses claims.email: claims.email_verified must be used there, in extra or in claimValidationRules, too'
  )
}
