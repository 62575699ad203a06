// The types, defaults and validation that validating and mutating webhooks share, such as the endpoint, the match rules
// and the timeout.

import type { Gates } from '../../gates/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1035LabelFaults,
  dns1123SubdomainFaults,
  type FieldError,
  type LabelSelector,
  nameColumn,
  portFaults,
  semanticEqual
} from '../../object/index.js'
import type { KindDefinition } from '../definition.js'
import { Faults } from '../faults.js'
import {
  checkMatchConditions,
  checkRule,
  defaultRules,
  failurePolicies,
  type MatchCondition,
  matchPolicies,
  type Rule
} from './match-rules.js'
import { staticNames } from './static-names.js'

export interface Webhook {
  admissionReviewVersions?: string[]
  clientConfig?: { caBundle?: string; service?: ServiceReference; url?: string }
  failurePolicy?: string // Fail, Ignore
  matchConditions?: MatchCondition[]
  matchPolicy?: string
  name?: string
  namespaceSelector?: LabelSelector
  objectSelector?: LabelSelector
  rules?: Rule[]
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

const timeoutSeconds = 10
const timeoutSecondsMax = 30

function defaultWebhook(webhook: Webhook): void {
  webhook.failurePolicy ??= 'Fail'
  webhook.matchPolicy ??= 'Equivalent'
  webhook.namespaceSelector ??= {}
  webhook.objectSelector ??= {}
  webhook.timeoutSeconds ??= timeoutSeconds
  webhook.clientConfig ??= {}
  if (webhook.clientConfig.service !== undefined) webhook.clientConfig.service.port ??= 443
  defaultRules(webhook.rules)
}

/** Shared by the mutating and the validating kind. `own` adds the defaults and checks that are specific to one of them. */
export function webhookConfiguration<T extends Webhook>(
  own: { readonly defaults?: (webhook: T) => void; readonly check?: (faults: Faults, webhook: T) => void } = {}
) {
  return {
    ...staticNames,
    allowUnconditionalUpdate: false,
    defaults: ({ webhooks }) => {
      for (const webhook of webhooks ?? []) {
        defaultWebhook(webhook)
        own.defaults?.(webhook)
      }
    },
    generationChanged: ({ webhooks }, old) => !semanticEqual(webhooks, old.webhooks),
    validate: ({ webhooks }, gates) => validateWebhooks(webhooks, own.check, gates),
    warnings: (object, old, gates) => [
      ...staticNames.warnings(object, old, gates),
      ...(gates?.has('ExcludeAdmissionWebhookVirtualResources') ? (object.webhooks ?? []).flatMap(reviewWarnings) : [])
    ],
    columns: [nameColumn, column('Webhooks', 'How many there are.', 'integer'), ageColumn],
    cells: ({ metadata, webhooks }, nowMs) => [metadata.name ?? '', webhooks?.length ?? 0, age(metadata.creationTimestamp, nowMs)]
  } satisfies Partial<KindDefinition<WebhookConfiguration<T>>>
}

/** The review resources for which webhooks are never called. */
const reviews = new Map([
  ['authentication.k8s.io', ['selfsubjectreviews', 'tokenreviews']],
  ['authorization.k8s.io', ['localsubjectaccessreviews', 'selfsubjectaccessreviews', 'selfsubjectrulesreviews', 'subjectaccessreviews']]
])

const reviewWarnings = ({ rules = [] }: Webhook, index: number): string[] =>
  rules.flatMap(({ apiGroups, resources }, at) =>
    [...new Set(apiGroups)]
      .filter(group => reviews.has(group))
      .flatMap(group => [...new Set(resources)].filter(one => reviews.get(group)?.includes(one)).map(one => `${one}.${group}`))
      .map(name => `webhooks[${index}].rules[${at}]: ${name} is excluded from admission webhooks; this rule will have no effect`)
  )

function validateWebhooks<T extends Webhook>(
  webhooks: readonly T[] | undefined,
  checkOwn: ((faults: Faults, webhook: T) => void) | undefined,
  gates: Gates | undefined
): readonly FieldError[] {
  const faults = new Faults('', gates)
  const seen = new Set<string>()
  faults.each('webhooks', webhooks, (_faults, webhook) => {
    checkWebhook(faults, webhook)
    checkOwn?.(faults, webhook)
    checkClient(faults, 'clientConfig', webhook.clientConfig)
    checkMatchConditions(faults, webhook.matchConditions)
    checkReviewVersions(
      faults,
      'admissionReviewVersions',
      webhook.admissionReviewVersions,
      `must specify one of ${reviewVersions.join(', ')}`
    )
    const { name = '' } = webhook
    if (name !== '' && seen.has(name)) faults.duplicate('name', name)
    seen.add(name)
  })
  return faults.errors
}

const sideEffects = ['None', 'NoneOnDryRun']

function checkWebhook(faults: Faults, webhook: Webhook): void {
  checkFullName(faults, webhook.name)
  faults.each('rules', webhook.rules, checkRule)
  faults.oneOfGiven('failurePolicy', webhook.failurePolicy, failurePolicies)
  faults.oneOfGiven('matchPolicy', webhook.matchPolicy, matchPolicies)
  if (webhook.sideEffects === undefined) faults.required('sideEffects', `must specify one of ${sideEffects.join(', ')}`)
  faults.oneOfGiven('sideEffects', webhook.sideEffects, sideEffects)
  const { timeoutSeconds: seconds } = webhook
  if (seconds !== undefined && (seconds < 1 || seconds > timeoutSecondsMax)) {
    faults.invalid('timeoutSeconds', seconds, `the timeout value must be between 1 and ${timeoutSecondsMax} seconds`)
  }
  faults.labelSelector('namespaceSelector', webhook.namespaceSelector)
  faults.labelSelector('objectSelector', webhook.objectSelector)
}

function checkFullName(faults: Faults, name = ''): void {
  if (name === '') return faults.required('name')
  const wrong = dns1123SubdomainFaults(name)
  if (wrong.length > 0) faults.invalid('name', name, wrong.join(','))
  else if (name.split('.').length < 3) faults.invalid('name', name, 'should be a domain with at least three segments separated by dots')
}

const reviewVersions = ['v1', 'v1beta1']

/** This is used for both admission webhooks and conversion webhooks. */
export function checkReviewVersions(faults: Faults, place: string, versions: readonly string[] = [], missing: string): void {
  if (versions.length === 0) return faults.required(place, missing)
  faults.each(place, versions, (_faults, version, _context, index) => {
    if (faults.isRepeated(versions, index)) faults.invalid('', version, 'duplicate version')
    else faults.match('', version, dns1035LabelFaults)
  })
  if (!versions.some(version => reviewVersions.includes(version))) {
    faults.invalid(place, versions, `must include at least one of ${reviewVersions.join(', ')}`)
  }
}

// Client configuration -----------------------------------------------------------------------------

export function checkClient(faults: Faults, place: string, { url, service }: NonNullable<Webhook['clientConfig']> = {}): void {
  if ((url === undefined) === (service === undefined)) faults.required(place, 'exactly one of url or service is required')
  else if (url !== undefined) checkUrl(faults, `${place}.url`, url)
  else faults.within(`${place}.service`, service, checkService)
}

const urlForm = /^(?:([a-z][a-z0-9+.-]*):)?(?:\/\/(?:([^@/?#]*)@)?([^/?#]*))?[^?#]*(?:\?([^#]*))?(?:#(.*))?$/is

/** Validates a webhook URL as upstream does (k8s.io/apiserver, pkg/util/webhook/validation.go). */
export function checkUrl(faults: Faults, name: string, url: string): void {
  const form = '; desired format: https://host[/path]'
  const [, scheme = '', user, host = '', query = '', fragment = ''] = urlForm.exec(url) ?? []
  if (scheme.toLowerCase() !== 'https') faults.invalid(name, scheme, `'https' is the only allowed URL scheme${form}`)
  if (host === '') faults.invalid(name, host, `host must be specified${form}`)
  if (user !== undefined) faults.invalid(name, user, 'user information is not permitted in the URL')
  if (fragment !== '') faults.invalid(name, fragment, 'fragments are not permitted in the URL')
  if (query !== '') faults.invalid(name, query, 'query parameters are not permitted in the URL')
}

export function checkService(faults: Faults, { name, namespace, path = '', port = 0 }: ServiceReference): void {
  // Upstream swaps the name and the namespace in these two errors.
  faults.needs('name', namespace)
  faults.needs('namespace', name)
  const wrong = portFaults(port)
  if (wrong.length > 0) faults.invalid('port', port, `port is not valid: ${wrong.join(', ')}`)
  if (path === '' || path === '/') return
  if (path === '//') return faults.invalid('path', path, 'segment[0] may not be empty')
  if (!path.startsWith('/')) faults.invalid('path', path, "must start with a '/'")
  const steps = path.slice(1).replace(/\/$/, '').split('/')
  steps.forEach((step, index) => {
    if (step === '') faults.invalid('path', path, `segment[${index}] may not be empty`)
    else for (const fault of dns1123SubdomainFaults(step)) faults.invalid('path', path, `segment[${index}]: ${fault}`)
  })
}
