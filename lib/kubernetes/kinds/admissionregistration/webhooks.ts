// The types, defaults and validation that validating and mutating webhooks share, such as the endpoint, the match rules
// and the timeout.

import type { Gates } from '../../feature-gates/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1035LabelErrors,
  dns1123SubdomainErrors,
  type FieldError,
  type LabelSelector,
  nameColumn,
  portNumberErrors,
  semanticEqual
} from '../../object/index.js'
import type { KindDefinition } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import {
  checkMatchConditions,
  checkRule,
  defaultRules,
  failurePolicies,
  type MatchCondition,
  matchPolicies,
  type RuleWithOperations
} from './match-rules.js'
import { staticNameChecks } from './reserved-name-suffix.js'

export interface Webhook {
  admissionReviewVersions?: string[]
  clientConfig?: { caBundle?: string; service?: ServiceReference; url?: string }
  failurePolicy?: string // Fail, Ignore
  matchConditions?: MatchCondition[]
  matchPolicy?: string
  name?: string
  namespaceSelector?: LabelSelector
  objectSelector?: LabelSelector
  rules?: RuleWithOperations[]
  sideEffects?: string // None, NoneOnDryRun
  timeoutSeconds?: number
}

export interface ServiceReference {
  name?: string
  namespace?: string
  path?: string
  port?: number
}

export interface WebhookConfiguration<T extends Webhook> extends ApiObject {
  webhooks?: T[]
}

const timeoutSecondsDefault = 10
const timeoutSecondsMax = 30

function defaultWebhook(webhook: Webhook): void {
  webhook.failurePolicy ??= 'Fail'
  webhook.matchPolicy ??= 'Equivalent'
  webhook.namespaceSelector ??= {}
  webhook.objectSelector ??= {}
  webhook.timeoutSeconds ??= timeoutSecondsDefault
  webhook.clientConfig ??= {}
  if (webhook.clientConfig.service !== undefined) webhook.clientConfig.service.port ??= 443
  defaultRules(webhook.rules)
}

/**
 * Shared by the mutating and the validating kind. `extra` adds the defaults and checks that are specific to one of
 * them.
 */
export function webhookConfiguration<T extends Webhook>(
  extra: {
    readonly defaults?: (webhook: T) => void
    readonly check?: (validator: FieldValidator, webhook: T) => void
  } = {}
) {
  return {
    ...staticNameChecks,
    allowUnconditionalUpdate: false,
    defaults: ({ webhooks }) => {
      for (const webhook of webhooks ?? []) {
        defaultWebhook(webhook)
        extra.defaults?.(webhook)
      }
    },
    generationChanged: ({ webhooks }, old) => !semanticEqual(webhooks, old.webhooks),
    validate: ({ webhooks }, gates) => validateWebhooks(webhooks, extra.check, gates),
    warnings: (object, old, gates) => [
      ...staticNameChecks.warnings(object, old, gates),
      ...(gates?.has('ExcludeAdmissionWebhookVirtualResources')
        ? (object.webhooks ?? []).flatMap(excludedResourceWarnings)
        : [])
    ],
    columns: [nameColumn, column('Webhooks', 'How many there are.', 'integer'), ageColumn],
    cells: ({ metadata, webhooks }, nowMs) => [
      metadata.name ?? '',
      webhooks?.length ?? 0,
      age(metadata.creationTimestamp, nowMs)
    ]
  } satisfies Partial<KindDefinition<WebhookConfiguration<T>>>
}

/** The review resources that are excluded from admission webhooks, by API group. */
const excludedResourcesByGroup = new Map([
  ['authentication.k8s.io', ['selfsubjectreviews', 'tokenreviews']],
  [
    'authorization.k8s.io',
    ['localsubjectaccessreviews', 'selfsubjectaccessreviews', 'selfsubjectrulesreviews', 'subjectaccessreviews']
  ]
])

const excludedResourceWarnings = ({ rules = [] }: Webhook, index: number): string[] =>
  rules.flatMap(({ apiGroups, resources }, ruleIndex) =>
    [...new Set(apiGroups)]
      .filter(group => excludedResourcesByGroup.has(group))
      .flatMap(group =>
        [...new Set(resources)]
          .filter(resource => excludedResourcesByGroup.get(group)?.includes(resource))
          .map(resource => `${resource}.${group}`)
      )
      .map(
        name =>
          `webhooks[${index}].rules[${ruleIndex}]: ${name} is excluded from admission webhooks; this rule will have no effect`
      )
  )

function validateWebhooks<T extends Webhook>(
  webhooks: readonly T[] | undefined,
  checkExtra: ((validator: FieldValidator, webhook: T) => void) | undefined,
  gates: Gates | undefined
): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const seen = new Set<string>()
  validator.each('webhooks', webhooks, (_validator, webhook) => {
    checkWebhook(validator, webhook)
    checkExtra?.(validator, webhook)
    checkClientConfig(validator, 'clientConfig', webhook.clientConfig)
    checkMatchConditions(validator, webhook.matchConditions)
    checkReviewVersions(
      validator,
      'admissionReviewVersions',
      webhook.admissionReviewVersions,
      `must specify one of ${reviewVersions.join(', ')}`
    )
    const { name = '' } = webhook
    if (name !== '' && seen.has(name)) validator.duplicate('name', name)
    seen.add(name)
  })
  return validator.errors
}

const sideEffects = ['None', 'NoneOnDryRun']

function checkWebhook(validator: FieldValidator, webhook: Webhook): void {
  checkFullName(validator, webhook.name)
  validator.each('rules', webhook.rules, checkRule)
  validator.oneOfIfSet('failurePolicy', webhook.failurePolicy, failurePolicies)
  validator.oneOfIfSet('matchPolicy', webhook.matchPolicy, matchPolicies)
  if (webhook.sideEffects === undefined)
    validator.required('sideEffects', `must specify one of ${sideEffects.join(', ')}`)
  validator.oneOfIfSet('sideEffects', webhook.sideEffects, sideEffects)
  const { timeoutSeconds: seconds } = webhook
  if (seconds !== undefined && (seconds < 1 || seconds > timeoutSecondsMax)) {
    validator.invalid('timeoutSeconds', seconds, `the timeout value must be between 1 and ${timeoutSecondsMax} seconds`)
  }
  validator.labelSelector('namespaceSelector', webhook.namespaceSelector)
  validator.labelSelector('objectSelector', webhook.objectSelector)
}

function checkFullName(validator: FieldValidator, name = ''): void {
  if (name === '') return validator.required('name')
  const errors = dns1123SubdomainErrors(name)
  if (errors.length > 0) validator.invalid('name', name, errors.join(','))
  else if (name.split('.').length < 3)
    validator.invalid('name', name, 'should be a domain with at least three segments separated by dots')
}

const reviewVersions = ['v1', 'v1beta1']

/** This is used for both admission webhooks and conversion webhooks. */
export function checkReviewVersions(
  validator: FieldValidator,
  fieldPath: string,
  versions: readonly string[] = [],
  requiredMessage: string
): void {
  if (versions.length === 0) return validator.required(fieldPath, requiredMessage)
  validator.each(fieldPath, versions, (_validator, version, _context, index) => {
    if (validator.isRepeated(versions, index)) validator.invalid('', version, 'duplicate version')
    else validator.match('', version, dns1035LabelErrors)
  })
  if (!versions.some(version => reviewVersions.includes(version))) {
    validator.invalid(fieldPath, versions, `must include at least one of ${reviewVersions.join(', ')}`)
  }
}

// Client configuration -----------------------------------------------------------------------------

export function checkClientConfig(
  validator: FieldValidator,
  fieldPath: string,
  { url, service }: NonNullable<Webhook['clientConfig']> = {}
): void {
  if ((url === undefined) === (service === undefined))
    validator.required(fieldPath, 'exactly one of url or service is required')
  else if (url !== undefined) checkUrl(validator, `${fieldPath}.url`, url)
  else validator.within(`${fieldPath}.service`, service, checkService)
}

const urlPattern = /^(?:([a-z][a-z0-9+.-]*):)?(?:\/\/(?:([^@/?#]*)@)?([^/?#]*))?[^?#]*(?:\?([^#]*))?(?:#(.*))?$/is

/** Validates a webhook URL as upstream does (k8s.io/apiserver, pkg/util/webhook/validation.go). */
export function checkUrl(validator: FieldValidator, name: string, url: string): void {
  const formatHint = '; desired format: https://host[/path]'
  const [, scheme = '', user, host = '', query = '', fragment = ''] = urlPattern.exec(url) ?? []
  if (scheme.toLowerCase() !== 'https')
    validator.invalid(name, scheme, `'https' is the only allowed URL scheme${formatHint}`)
  if (host === '') validator.invalid(name, host, `host must be specified${formatHint}`)
  if (user !== undefined) validator.invalid(name, user, 'user information is not permitted in the URL')
  if (fragment !== '') validator.invalid(name, fragment, 'fragments are not permitted in the URL')
  if (query !== '') validator.invalid(name, query, 'query parameters are not permitted in the URL')
}

export function checkService(
  validator: FieldValidator,
  { name, namespace, path = '', port = 0 }: ServiceReference
): void {
  // Upstream swaps the name and the namespace in these two errors.
  validator.requireNonEmpty('name', namespace)
  validator.requireNonEmpty('namespace', name)
  const errors = portNumberErrors(port)
  if (errors.length > 0) validator.invalid('port', port, `port is not valid: ${errors.join(', ')}`)
  if (path === '' || path === '/') return
  if (path === '//') return validator.invalid('path', path, 'segment[0] may not be empty')
  if (!path.startsWith('/')) validator.invalid('path', path, "must start with a '/'")
  const segments = path.slice(1).replace(/\/$/, '').split('/')
  segments.forEach((segment, index) => {
    if (segment === '') validator.invalid('path', path, `segment[${index}] may not be empty`)
    else
      for (const message of dns1123SubdomainErrors(segment))
        validator.invalid('path', path, `segment[${index}]: ${message}`)
  })
}
