// Parses the file of `--authorization-config`, which lists the authorizers in order (apiserver.config.k8s.io/v1).

import { compileAuthConfigExpression } from '../../cel/index.js'
import { ConfigReader, dns1123SubdomainErrors } from '../../object/index.js'

export interface AuthorizationWebhook {
  readonly type: 'Webhook'
  readonly name: string
  readonly version: 'v1' | 'v1beta1'
  readonly timeoutMs: number
  /** How long the webhook's decisions are cached. */
  readonly allowedMs: number
  readonly deniedMs: number
  /** The decision to use if the webhook does not respond. */
  readonly onFailure: 'NoOpinion' | 'Deny'
  /** The webhook is called only if all these conditions hold. */
  readonly conditions: readonly string[]
}

const builtIn = ['Node', 'RBAC', 'AlwaysAllow', 'AlwaysDeny'] as const
export type BuiltInAuthorizer = (typeof builtIn)[number]

/** `file` is the path of the webhook's kubeconfig. */
export type ConfiguredAuthorizer =
  { readonly type: BuiltInAuthorizer } | (AuthorizationWebhook & { readonly file: string })

export type ParsedAuthorizationConfig =
  | { readonly ok: true; readonly authorizers: readonly ConfiguredAuthorizer[] }
  | { readonly ok: false; readonly faults: readonly string[] }

const timeoutMsMax = 30_000
const conditionsMax = 64

/** `value` is the parsed content of the file. */
export function parseAuthorizationConfig(value: unknown): ParsedAuthorizationConfig {
  const fields = new ConfigReader(value)
  const versions = ['v1', 'v1beta1', 'v1alpha1'].map(version => `apiserver.config.k8s.io/${version}`)
  if (!versions.includes(String(fields.raw('apiVersion')))) fields.fault('apiVersion', `must be ${versions[0]}`)
  if (fields.raw('kind') !== 'AuthorizationConfiguration') fields.fault('kind', 'must be AuthorizationConfiguration')
  const names = new Set<string>()
  const types = new Set<string>()
  const authorizers = fields.maps('authorizers').flatMap(entry => {
    const name = entry.text('name')
    const type = entry.text('type', ['Webhook', ...builtIn])
    const [nameError] = name === '' ? ['is missing'] : dns1123SubdomainErrors(name)
    if (nameError !== undefined || names.has(name)) entry.fault('name', nameError ?? `${name} is listed twice`)
    if (type !== 'Webhook' && types.has(type)) entry.fault('type', `${type} is listed twice`)
    names.add(name)
    types.add(type)
    const webhook = entry.raw('webhook')
    if ((type === 'Webhook') !== (webhook !== undefined))
      entry.fault(
        'webhook',
        type === 'Webhook' ? 'required when type=Webhook' : 'may only be specified when type=Webhook'
      )
    const authorizer = type === 'Webhook' ? webhookOf(entry.map('webhook'), name) : { type: type as BuiltInAuthorizer }
    entry.end()
    return type === '' ? [] : [authorizer]
  })
  if (authorizers.length === 0) fields.fault('authorizers', 'at least one authorization mode must be defined')
  fields.end()
  return fields.faults.length === 0 ? { ok: true, authorizers } : { ok: false, faults: fields.faults }
}

function webhookOf(fields: ConfigReader, name: string): AuthorizationWebhook & { readonly file: string } {
  const positive = (field: string, max = Number.POSITIVE_INFINITY): number => {
    const ms = fields.duration(field) ?? 0
    if (ms <= 0 || ms > max) fields.fault(field, max === timeoutMsMax ? 'must be > 0s and <= 30s' : 'must be > 0s')
    return ms
  }
  const required = <T extends string>(field: string, choices: readonly T[]): T => {
    if (fields.raw(field) === undefined) fields.fault(field, 'is missing')
    return fields.text(field, choices) as T
  }
  const timeoutMs = positive('timeout', timeoutMsMax)
  const readCacheTtl = (field: string, enabledField: string): number =>
    fields.flag(enabledField, true) ? positive(field) : positive(field) * 0
  const allowedMs = readCacheTtl('authorizedTTL', 'cacheAuthorizedRequests')
  const deniedMs = readCacheTtl('unauthorizedTTL', 'cacheUnauthorizedRequests')
  const version = required('subjectAccessReviewVersion', ['v1', 'v1beta1'])
  const onFailure = required('failurePolicy', ['NoOpinion', 'Deny'])
  const connection = fields.map('connectionInfo')
  const type = connection.text('type', ['KubeConfigFile', 'InClusterConfig'])
  const file = connection.text('kubeConfigFile')
  if (type === 'InClusterConfig') connection.fault('type', 'InClusterConfig is not supported: use KubeConfigFile')
  else if (type === '' || !file.startsWith('/'))
    connection.fault(type === '' ? 'type' : 'kubeConfigFile', type === '' ? 'is missing' : 'must be an absolute path')
  connection.end()
  const conditions = fields.maps('matchConditions').map(condition => {
    const expression = condition.text('expression')
    const compiled = compileAuthConfigExpression(expression, 'request', 'bool')
    if (typeof compiled === 'string') condition.fault('expression', expression === '' ? 'is missing' : compiled)
    condition.end()
    return expression
  })
  if (conditions.length > conditionsMax) fields.fault('matchConditions', `must have at most ${conditionsMax} items`)
  const hasReviewVersion = fields.text('matchConditionSubjectAccessReviewVersion', ['v1']) !== ''
  if (conditions.length > 0 && !hasReviewVersion)
    fields.fault('matchConditionSubjectAccessReviewVersion', 'required if match conditions are specified')
  fields.end()
  return { type: 'Webhook', name, version, timeoutMs, allowedMs, deniedMs, onFailure, conditions, file }
}
