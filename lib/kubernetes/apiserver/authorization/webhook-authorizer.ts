// Delegates authorization to a webhook, and caches its decisions (apiserver, plugin/pkg/authorizer/webhook).

import type { Flow } from '../../../runtime/actor/index.js'
import { compileSettingExpression, type SettingExpression } from '../../cel/index.js'
import { type LabelOperator, parseLabelSelector } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { ServerContext } from '../context/context.js'
import { type ConfiguredServer, postReview } from '../remote/configured.js'
import { type Attributes, type Authorizer, noOpinion, type Rules, type Verdict } from './authorizer.js'
import type { AuthorizationWebhook } from './configuration.js'

export interface WebhookAuthorizerSettings extends AuthorizationWebhook {
  readonly server: ConfiguredServer
}

interface Known {
  readonly verdict: Verdict
  readonly untilMs: number
}

interface ReviewStatus {
  readonly allowed?: boolean
  readonly denied?: boolean
  readonly reason?: string
}

const knownMax = 8192
/** Total size of the cached requests. Anybody can submit a review of several megabytes. */
const knownCharactersMax = 16 << 20
/** Every outcome, even a failure, is cached for at least this long, because one request may repeat the same check. */
const keptMsMin = 1_000

export class WebhookAuthorizer implements Authorizer {
  readonly name = 'Webhook'
  readonly #ctx: ServerContext
  readonly #settings: WebhookAuthorizerSettings
  readonly #conditions: readonly SettingExpression[]
  readonly #known = new Map<string, Known>()
  #knownCharacters = 0

  constructor(ctx: ServerContext, settings: WebhookAuthorizerSettings) {
    this.#ctx = ctx
    this.#settings = settings
    this.#conditions = settings.conditions.map(text => {
      const compiled = compileSettingExpression(text, 'request', 'bool')
      if (typeof compiled === 'string') throw new Error(compiled)
      return compiled
    })
  }

  decide(user: User, attributes: Attributes): Verdict | Flow<Verdict> {
    const spec = specOf(user, attributes)
    const isMeant = this.#isMeant(spec)
    if (isMeant === undefined) return this.#failed
    if (!isMeant) return noOpinion
    const question = JSON.stringify(spec)
    const known = this.#known.get(question)
    if (known !== undefined && known.untilMs > this.#ctx.nowMs) return known.verdict
    return this.#ask(spec, question)
  }

  rules(): Rules {
    const incomplete = 'webhook authorizer does not support user rule resolution'
    return { resourceRules: [], nonResourceRules: [], incomplete }
  }

  get #failed(): Verdict {
    return this.#settings.onFailure === 'Deny' ? { decision: 'deny' } : noOpinion
  }

  /** Returns false if any condition is false, even if others fail to evaluate. Otherwise an evaluation error gives undefined. */
  #isMeant(spec: object): boolean | undefined {
    const results = this.#conditions.map(condition => condition.evaluate(spec))
    if (results.some(result => 'value' in result && result.value === false)) return false
    return results.some(result => 'fault' in result) ? undefined : true
  }

  *#ask(spec: object, question: string): Flow<Verdict> {
    const { allowedMs, deniedMs, name, server, version, timeoutMs } = this.#settings
    const review = { kind: 'SubjectAccessReview', apiVersion: `authorization.k8s.io/${version}`, metadata: {}, ...specIn(spec, version) }
    const status = yield* postReview<ReviewStatus>(this.#ctx, server, review, timeoutMs)
    if (typeof status === 'string') this.#ctx.log('authorization webhook failed', { name, why: status })
    const { allowed = false, denied = false, reason } = typeof status === 'string' ? {} : status
    const decision = denied ? 'deny' : allowed ? 'allow' : 'no opinion'
    const verdict: Verdict = typeof status === 'string' ? this.#failed : { decision, ...(reason !== undefined && { reason }) }
    const keptMs = typeof status === 'string' ? 0 : allowed ? allowedMs : deniedMs
    if (this.#known.size >= knownMax || this.#knownCharacters >= knownCharactersMax) {
      this.#known.clear()
      this.#knownCharacters = 0
    }
    if (!this.#known.has(question)) this.#knownCharacters += question.length
    this.#known.set(question, { verdict, untilMs: this.#ctx.nowMs + Math.max(keptMsMin, keptMs) })
    return verdict
  }
}

/** In v1beta1, the field "groups" is called "group". */
function specIn(spec: object, version: string): object {
  if (version === 'v1') return { spec, status: { allowed: false } }
  const { groups, ...rest } = spec as { groups?: unknown }
  return { spec: { ...rest, ...(groups !== undefined && { group: groups }) }, status: { allowed: false } }
}

/** The spec of a SubjectAccessReview. */
function specOf({ name, groups, uid, extra }: User, attributes: Attributes): object {
  const { path, verb } = attributes
  const asked = path === undefined ? { resourceAttributes: resourceOf(attributes) } : { nonResourceAttributes: { path, verb } }
  return { ...asked, user: name, groups, ...(extra !== undefined && { extra }), ...(uid !== undefined && { uid }) }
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

/** Unsupported selector requirements are omitted. This is safe, because the remaining ones describe a broader request. */
function resourceOf({ namespace, verb, group, version, resource, subresource, name, selector = '', labels = '' }: Attributes): object {
  const told = Object.entries({ namespace, verb, group, version, resource, subresource, name }).filter(([, value]) => value)
  const byField = selector.split(',').flatMap(part => {
    const [, key, isNot, value = ''] = /^([^=!]+)(!?)==?(.*)$/.exec(part) ?? []
    return key === undefined ? [] : [{ key, operator: isNot === '' ? 'In' : 'NotIn', values: [value] }]
  })
  const labelled = parseLabelSelector(labels)
  const byLabel = (labelled.ok ? labelled.selector.requirements : []).flatMap(({ key, operator: by, values }) => {
    const operator = operators[by]
    return operator === undefined ? [] : [{ key, operator, ...(values.length > 0 && { values }) }]
  })
  return {
    ...Object.fromEntries(told),
    ...(byField.length > 0 && { fieldSelector: { requirements: byField } }),
    ...(byLabel.length > 0 && { labelSelector: { requirements: byLabel } })
  }
}
