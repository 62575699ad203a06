// Serves the review APIs: access reviews (`kubectl auth can-i`), rules reviews (`kubectl auth can-i --list`),
// SelfSubjectReview (`kubectl auth whoami`) and TokenReview. They use the same authorizers and token authenticators as
// ordinary requests.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiObject,
  errors,
  type FieldError,
  field,
  formatTime,
  labelValueFaults,
  qualifiedNameFaults,
  withLabelWording
} from '../../object/index.js'
import { type User, userInfoOf } from '../authentication/user.js'
import { decide, rulesFor } from '../authorization/authorizer.js'
import type { ResourceRequest } from '../request/request-info.js'
import type { VirtualContext } from './virtual-resources.js'

interface Selector {
  rawSelector?: string
  requirements?: { key?: string; operator?: string; values?: string[] }[]
}

interface AccessReview extends ApiObject {
  spec?: {
    resourceAttributes?: {
      verb?: string
      group?: string
      version?: string
      resource?: string
      subresource?: string
      namespace?: string
      name?: string
      fieldSelector?: Selector
      labelSelector?: Selector
    }
    nonResourceAttributes?: { path?: string; verb?: string }
  }
}

/** An access review for a user other than the caller. */
interface SubjectReview extends AccessReview {
  spec?: AccessReview['spec'] & {
    user?: string
    groups?: string[]
    uid?: string
    extra?: Record<string, string[]>
  }
}

interface RulesReview extends ApiObject {
  spec?: { namespace?: string }
}

interface TokenReview extends ApiObject {
  spec?: { token?: string; audiences?: string[] }
}

const group = 'authorization.k8s.io'

export function* reviewAccess(context: VirtualContext, user: User, review: AccessReview): Flow<object> {
  refuse([...faultsOf(context, review), ...metadataFaults(review)])
  return { ...review, status: yield* mayThey(context, user, review) }
}

export function* reviewSubject(context: VirtualContext, _user: User, review: SubjectReview): Flow<object> {
  refuse([...faultsOf(context, review), ...subjectFaults(review), ...metadataFaults(review)])
  return { ...review, status: yield* mayThey(context, subjectOf(review), review) }
}

/** Serves a LocalSubjectAccessReview, for callers who may review access only within one namespace. */
export function* reviewLocalSubject(
  context: VirtualContext,
  _user: User,
  review: SubjectReview,
  { namespace }: ResourceRequest
): Flow<object> {
  const { resourceAttributes: asked, nonResourceAttributes: path } = review.spec ?? {}
  const { namespace: _, ...meta } = review.metadata
  const faults = [
    ...faultsOf(context, review),
    ...subjectFaults(review),
    ...metadataFaults({ ...review, metadata: meta }, 'must be empty except for namespace')
  ]
  if (path !== undefined) faults.push(field.invalid('spec.nonResourceAttributes', shown(path), 'disallowed on this kind of request'))
  if (asked !== undefined && (asked.namespace ?? '') !== namespace)
    faults.push(field.invalid('spec.resourceAttributes.namespace', asked.namespace ?? '', 'must match metadata.namespace'))
  refuse(faults)
  return { ...review, metadata: { ...review.metadata, namespace }, status: yield* mayThey(context, subjectOf(review), review) }
}

export function reviewRules(context: VirtualContext, user: User, review: RulesReview): object {
  const namespace = review.spec?.namespace
  if (!namespace) throw errors.badRequest('no namespace on request')
  return { ...review, spec: {}, status: rulesFor(context.authorization, user, namespace) }
}

export const reviewSelf = ({ ctx }: VirtualContext, user: User, review: ApiObject): object => ({
  ...review,
  metadata: { creationTimestamp: formatTime(ctx.clusterMs) },
  status: { userInfo: userInfoOf(user) }
})

export function* reviewToken(context: VirtualContext, _user: User, review: TokenReview): Flow<object> {
  const { token = '', audiences = [] } = review.spec ?? {}
  if (token === '') throw errors.badRequest('token is required for TokenReview in authentication')
  const holder = yield* context.authenticator.userOfToken(
    context.authentication,
    token,
    audiences.length === 0 ? context.authentication.issuers : audiences
  )
  if (holder === undefined) return { ...review, status: { user: {}, error: 'invalid bearer token' } }
  return { ...review, status: { authenticated: true, user: userInfoOf(holder), audiences: holder.audiences } }
}

function subjectOf({ spec: { user: name = '', groups = [], uid, extra } = {} }: SubjectReview): User {
  return { name, groups, ...(uid === undefined ? {} : { uid }), ...(extra === undefined ? {} : { extra }) }
}

function refuse(faults: readonly FieldError[]): void {
  // The kind is empty in upstream's error too, because its internal object has no kind set.
  if (faults.length > 0) throw errors.invalid({ group, kind: '' }, '', faults)
}

function faultsOf(
  { gates }: VirtualContext,
  { spec: { resourceAttributes: asked, nonResourceAttributes: path } = {} }: AccessReview
): FieldError[] {
  const why = 'exactly one of nonResourceAttributes or resourceAttributes must be specified'
  if (gates.has('AccessReviewUnionErrors') && !asked === !path) return [field.invalid('spec', path && shown(path), why)]
  if (asked !== undefined && path !== undefined)
    return [field.invalid('spec.nonResourceAttributes', shown(path), 'cannot be specified in combination with resourceAttributes')]
  if (asked !== undefined)
    return [
      ...selectorFaults('fieldSelector', asked.fieldSelector),
      ...withLabelWording(selectorFaults('labelSelector', asked.labelSelector), gates)
    ]
  if (path !== undefined) return []
  return [field.invalid('spec.resourceAttributes', null, why)]
}

function selectorFaults(name: string, selector: Selector | undefined): FieldError[] {
  if (selector === undefined) return []
  const path = `spec.resourceAttributes.${name}`
  const { rawSelector: raw = '', requirements = [] } = selector
  const faults: FieldError[] = []
  if (raw !== '' && requirements.length > 0)
    faults.push(field.invalid(`${path}.rawSelector`, raw, 'may not specified at the same time as requirements'))
  if (raw === '' && requirements.length === 0)
    faults.push(field.required(`${path}.requirements`, `when ${path} is specified, requirements or rawSelector is required`))
  for (const [index, { key = '', operator = '', values = [] }] of requirements.entries()) {
    if (field.isOverfull(faults)) break
    const place = `${path}.requirements[${index}]`
    if (name === 'labelSelector') {
      for (const fault of qualifiedNameFaults(key)) field.addFault(faults, () => field.invalid(`${place}.key`, key, fault))
      for (const [at, value] of values.entries())
        for (const fault of labelValueFaults(value)) field.addFault(faults, () => field.invalid(`${place}.values[${at}]`, value, fault))
    } else if (key === '') field.addFault(faults, () => field.required(`${place}.key`, 'must be specified'))
    const needsValues = operator === 'In' || operator === 'NotIn'
    if (needsValues && values.length === 0)
      field.addFault(faults, () => field.required(`${place}.values`, "must be specified when `operator` is 'In' or 'NotIn'"))
    if ((operator === 'Exists' || operator === 'DoesNotExist') && values.length > 0)
      field.addFault(faults, () => field.forbidden(`${place}.values`, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"))
  }
  return faults
}

/** Uses the field names of the Go struct, which appear in upstream's error messages. */
const shown = ({ path = '', verb = '' }: { path?: string; verb?: string }): object => ({ Path: path, Verb: verb })

/** A review must not have a name, labels or any other metadata. */
function metadataFaults({ metadata }: ApiObject, detail = 'must be empty'): FieldError[] {
  const { managedFields: _, ...meta } = metadata ?? {}
  return Object.values(meta).some(value => value !== undefined && value !== '') ? [field.invalid('metadata', metadata, detail)] : []
}

const subjectFaults = ({ spec: { user = '', groups = [] } = {} }: SubjectReview): FieldError[] =>
  user === '' && groups.length === 0 ? [field.invalid('spec.user', '', 'at least one of user or group must be specified')] : []

type Requirement = NonNullable<Selector['requirements']>[number]

/**
 * Formats a selector in query-string syntax. Requirements that this syntax cannot express are omitted, which can only
 * broaden the access being checked.
 */
const selectorText = (selector: Selector | undefined, textOf: (requirement: Requirement) => string | undefined): string | undefined =>
  selector?.rawSelector || selector?.requirements?.flatMap(one => textOf(one) ?? []).join(',')

function fieldText({ key = '', operator, values = [] }: Requirement): string | undefined {
  const sign = operator === 'In' ? '=' : operator === 'NotIn' ? '!=' : undefined
  return sign === undefined || values.length !== 1 || /[,=!\\]/.test(key + values[0]) ? undefined : key + sign + values[0]
}

function labelText({ key = '', operator, values = [] }: Requirement): string | undefined {
  if (operator === 'In' || operator === 'NotIn') return `${key} ${operator.toLowerCase()} (${values.join(',')})`
  return operator === 'Exists' ? key : operator === 'DoesNotExist' ? `!${key}` : undefined
}

function* mayThey(context: VirtualContext, user: User, { spec }: AccessReview): Flow<object> {
  const asked = spec?.resourceAttributes
  const path = spec?.nonResourceAttributes
  const { decision, reason } = yield* decide(context.authorization, user, {
    verb: asked?.verb ?? path?.verb ?? '',
    group: asked?.group ?? '',
    version: asked?.version || '*', // As in upstream, an empty version means any version.
    resource: asked?.resource ?? '',
    subresource: asked?.subresource ?? '',
    namespace: asked?.namespace ?? '',
    name: asked?.name ?? '',
    selector: selectorText(asked?.fieldSelector, fieldText),
    labels: selectorText(asked?.labelSelector, labelText),
    ...(path === undefined ? {} : { path: path.path ?? '' })
  })
  return {
    allowed: decision === 'allow',
    ...(decision === 'deny' ? { denied: true } : {}),
    ...(reason === undefined ? {} : { reason })
  }
}
