// Delegates authorization to a webhook, and caches its decisions (apiserver, plugin/pkg/authorizer/webhook).

import type { Flow } from '../../../runtime/actor/index.js'
import { type AuthConfigExpression, compileAuthConfigExpression } from '../../cel/index.js'
import { type LabelOperator, parseLabelSelector } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { type ConfiguredServer, postReview } from '../remote/kubeconfig-webhook-client.js'
import {
  type AuthorizationAttributes,
  type AuthorizationVerdict,
  type Authorizer,
  noOpinion,
  type UserRules
} from './authorizer.js'
import type { AuthorizationWebhook } from './configuration.js'

export interface WebhookAuthorizerSettings extends AuthorizationWebhook {
  readonly server: ConfiguredServer
}

interface CachedVerdict {
  readonly verdict: AuthorizationVerdict
  readonly untilMs: number
}

interface ReviewStatus {
  readonly allowed?: boolean
  readonly denied?: boolean
  readonly reason?: string
}

const cacheEntriesMax = 8192
/** Total size of the cached requests. Anybody can submit a review of several megabytes. */
const cacheCharactersMax = 16 << 20
/** Every outcome, even a failure, is cached for at least this long, because one request may repeat the same check. */
const cacheTtlMsMin = 1_000

export class WebhookAuthorizer implements Authorizer {
  readonly name = 'Webhook'
  readonly #ctx: ServerContext
  readonly #settings: WebhookAuthorizerSettings
  readonly #conditions: readonly AuthConfigExpression[]
  readonly #cache = new Map<string, CachedVerdict>()
  #cacheCharacters = 0

  constructor(ctx: ServerContext, settings: WebhookAuthorizerSettings) {
    this.#ctx = ctx
    this.#settings = settings
    this.#conditions = settings.conditions.map(text => {
      const compiled = compileAuthConfigExpression(text, 'request', 'bool')
      if (typeof compiled === 'string') throw new Error(compiled)
      return compiled
    })
  }

  decide(user: User, attributes: AuthorizationAttributes): AuthorizationVerdict | Flow<AuthorizationVerdict> {
    const spec = specOf(user, attributes)
    const matches = this.#matchesConditions(spec)
    if (matches === undefined) return this.#failureVerdict
    if (!matches) return noOpinion
    const cacheKey = JSON.stringify(spec)
    const cached = this.#cache.get(cacheKey)
    if (cached !== undefined && cached.untilMs > this.#ctx.nowMs) return cached.verdict
    return this.#callWebhook(spec, cacheKey)
  }

  rules(): UserRules {
    const incomplete = 'webhook authorizer does not support user rule resolution'
    return { resourceRules: [], nonResourceRules: [], incomplete }
  }

  get #failureVerdict(): AuthorizationVerdict {
    return this.#settings.onFailure === 'Deny' ? { decision: 'deny' } : noOpinion
  }

  /**
   * Returns false if any condition is false, even if others fail to evaluate. Otherwise an evaluation error gives
   * undefined.
   */
  #matchesConditions(spec: object): boolean | undefined {
    const results = this.#conditions.map(condition => condition.evaluate(spec))
    if (results.some(result => 'value' in result && result.value === false)) return false
    return results.some(result => 'fault' in result) ? undefined : true
  }

  *#callWebhook(spec: object, cacheKey: string): Flow<AuthorizationVerdict> {
    const { allowedMs, deniedMs, name, server, version, timeoutMs } = this.#settings
    const review = {
      kind: 'SubjectAccessReview',
      apiVersion: `authorization.k8s.io/${version}`,
      metadata: {},
      ...reviewBodyFor(spec, version)
    }
    const status = yield* postReview<ReviewStatus>(this.#ctx, server, review, timeoutMs)
    if (typeof status === 'string') this.#ctx.log('authorization webhook failed', { name, why: status })
    const { allowed = false, denied = false, reason } = typeof status === 'string' ? {} : status
    const decision = denied ? 'deny' : allowed ? 'allow' : 'no opinion'
    const verdict: AuthorizationVerdict =
      typeof status === 'string' ? this.#failureVerdict : { decision, ...(reason !== undefined && { reason }) }
    const ttlMs = typeof status === 'string' ? 0 : allowed ? allowedMs : deniedMs
    if (this.#cache.size >= cacheEntriesMax || this.#cacheCharacters >= cacheCharactersMax) {
      this.#cache.clear()
      this.#cacheCharacters = 0
    }
    if (!this.#cache.has(cacheKey)) this.#cacheCharacters += cacheKey.length
    this.#cache.set(cacheKey, { verdict, untilMs: this.#ctx.nowMs + Math.max(cacheTtlMsMin, ttlMs) })
    return verdict
  }
}

/** In v1beta1, the field "groups" is called "group". */
function reviewBodyFor(spec: object, version: string): object {
  if (version === 'v1') return { spec, status: { allowed: false } }
  const { groups, ...rest } = spec as { groups?: unknown }
  return { spec: { ...rest, ...(groups !== undefined && { group: groups }) }, status: { allowed: false } }
}

/** The spec of a SubjectAccessReview. */
function specOf({ name, groups, uid, extra }: User, attributes: AuthorizationAttributes): object {
  const { path, verb } = attributes
  const access =
    path === undefined ? { resourceAttributes: resourceOf(attributes) } : { nonResourceAttributes: { path, verb } }
  return { ...access, user: name, groups, ...(extra !== undefined && { extra }), ...(uid !== undefined && { uid }) }
}

const operators: Readonly<Partial<Record<LabelOperator, string>>> = {
  '=': 'In',
  '==': 'In',
  in: 'In',
  '!=': 'NotIn',
  notin: 'NotIn',
  exists: 'Exists',
  '!': 'DoesNotExist'
}

/**
 * Unsupported selector requirements are omitted. This is safe, because the remaining ones describe a broader request.
 */
function resourceOf({
  namespace,
  verb,
  group,
  version,
  resource,
  subresource,
  name,
  selector = '',
  labels = ''
}: AuthorizationAttributes): object {
  const nonEmpty = Object.entries({ namespace, verb, group, version, resource, subresource, name }).filter(
    ([, value]) => value
  )
  const byField = selector.split(',').flatMap(part => {
    const [, key, isNot, value = ''] = /^([^=!]+)(!?)==?(.*)$/.exec(part) ?? []
    return key === undefined ? [] : [{ key, operator: isNot === '' ? 'In' : 'NotIn', values: [value] }]
  })
  const labelled = parseLabelSelector(labels)
  const byLabel = (labelled.ok ? labelled.selector.requirements : []).flatMap(
    ({ key, operator: labelOperator, values }) => {
      const operator = operators[labelOperator]
      return operator === undefined ? [] : [{ key, operator, ...(values.length > 0 && { values }) }]
    }
  )
  return {
    ...Object.fromEntries(nonEmpty),
    ...(byField.length > 0 && { fieldSelector: { requirements: byField } }),
    ...(byLabel.length > 0 && { labelSelector: { requirements: byLabel } })
  }
}
