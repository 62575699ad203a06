// Serves the review APIs: access reviews (`kubectl auth can-i`), rules reviews (`kubectl auth can-i --list`),
// SelfSubjectReview (`kubectl auth whoami`) and TokenReview. They use the same authorizers and token authenticators as
// ordinary requests.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiObject,
  adaptLabelErrors,
  errors,
  type FieldError,
  field,
  formatTime,
  labelValueErrors,
  qualifiedNameErrors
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
  throwIfInvalid([...validateAccessReview(context, review), ...validateEmptyMetadata(review)])
  return { ...review, status: yield* authorizeReview(context, user, review) }
}

export function* reviewSubject(context: VirtualContext, _user: User, review: SubjectReview): Flow<object> {
  throwIfInvalid([
    ...validateAccessReview(context, review),
    ...validateSubject(review),
    ...validateEmptyMetadata(review)
  ])
  return { ...review, status: yield* authorizeReview(context, subjectOf(review), review) }
}

/** Serves a LocalSubjectAccessReview, for callers who may review access only within one namespace. */
export function* reviewLocalSubject(
  context: VirtualContext,
  _user: User,
  review: SubjectReview,
  { namespace }: ResourceRequest
): Flow<object> {
  const { resourceAttributes: attributes, nonResourceAttributes: path } = review.spec ?? {}
  const { namespace: _, ...meta } = review.metadata
  const fieldErrors = [
    ...validateAccessReview(context, review),
    ...validateSubject(review),
    ...validateEmptyMetadata({ ...review, metadata: meta }, 'must be empty except for namespace')
  ]
  if (path !== undefined)
    fieldErrors.push(
      field.invalid('spec.nonResourceAttributes', withGoFieldNames(path), 'disallowed on this kind of request')
    )
  if (attributes !== undefined && (attributes.namespace ?? '') !== namespace)
    fieldErrors.push(
      field.invalid('spec.resourceAttributes.namespace', attributes.namespace ?? '', 'must match metadata.namespace')
    )
  throwIfInvalid(fieldErrors)
  return {
    ...review,
    metadata: { ...review.metadata, namespace },
    status: yield* authorizeReview(context, subjectOf(review), review)
  }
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
  const tokenUser = yield* context.authenticator.userOfToken(
    context.authentication,
    token,
    audiences.length === 0 ? context.authentication.issuers : audiences
  )
  if (tokenUser === undefined) return { ...review, status: { user: {}, error: 'invalid bearer token' } }
  return { ...review, status: { authenticated: true, user: userInfoOf(tokenUser), audiences: tokenUser.audiences } }
}

function subjectOf({ spec: { user: name = '', groups = [], uid, extra } = {} }: SubjectReview): User {
  return { name, groups, ...(uid === undefined ? {} : { uid }), ...(extra === undefined ? {} : { extra }) }
}

function throwIfInvalid(fieldErrors: readonly FieldError[]): void {
  // The kind is empty in upstream's error too, because its internal object has no kind set.
  if (fieldErrors.length > 0) throw errors.invalid({ group, kind: '' }, '', fieldErrors)
}

function validateAccessReview(
  { gates }: VirtualContext,
  { spec: { resourceAttributes: attributes, nonResourceAttributes: path } = {} }: AccessReview
): FieldError[] {
  const message = 'exactly one of nonResourceAttributes or resourceAttributes must be specified'
  if (gates.has('AccessReviewUnionErrors') && !attributes === !path)
    return [field.invalid('spec', path && withGoFieldNames(path), message)]
  if (attributes !== undefined && path !== undefined)
    return [
      field.invalid(
        'spec.nonResourceAttributes',
        withGoFieldNames(path),
        'cannot be specified in combination with resourceAttributes'
      )
    ]
  if (attributes !== undefined)
    return [
      ...validateSelector('fieldSelector', attributes.fieldSelector),
      ...adaptLabelErrors(validateSelector('labelSelector', attributes.labelSelector), gates)
    ]
  if (path !== undefined) return []
  return [field.invalid('spec.resourceAttributes', null, message)]
}

function validateSelector(name: string, selector: Selector | undefined): FieldError[] {
  if (selector === undefined) return []
  const path = `spec.resourceAttributes.${name}`
  const { rawSelector: raw = '', requirements = [] } = selector
  const fieldErrors: FieldError[] = []
  if (raw !== '' && requirements.length > 0)
    fieldErrors.push(field.invalid(`${path}.rawSelector`, raw, 'may not specified at the same time as requirements'))
  if (raw === '' && requirements.length === 0)
    fieldErrors.push(
      field.required(`${path}.requirements`, `when ${path} is specified, requirements or rawSelector is required`)
    )
  for (const [index, { key = '', operator = '', values = [] }] of requirements.entries()) {
    if (field.isErrorListFull(fieldErrors)) break
    const requirementPath = `${path}.requirements[${index}]`
    if (name === 'labelSelector') {
      for (const message of qualifiedNameErrors(key))
        field.addError(fieldErrors, () => field.invalid(`${requirementPath}.key`, key, message))
      for (const [at, value] of values.entries())
        for (const message of labelValueErrors(value))
          field.addError(fieldErrors, () => field.invalid(`${requirementPath}.values[${at}]`, value, message))
    } else if (key === '')
      field.addError(fieldErrors, () => field.required(`${requirementPath}.key`, 'must be specified'))
    const needsValues = operator === 'In' || operator === 'NotIn'
    if (needsValues && values.length === 0)
      field.addError(fieldErrors, () =>
        field.required(`${requirementPath}.values`, "must be specified when `operator` is 'In' or 'NotIn'")
      )
    if ((operator === 'Exists' || operator === 'DoesNotExist') && values.length > 0)
      field.addError(fieldErrors, () =>
        field.forbidden(
          `${requirementPath}.values`,
          "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"
        )
      )
  }
  return fieldErrors
}

/** Uses the field names of the Go struct, which appear in upstream's error messages. */
const withGoFieldNames = ({ path = '', verb = '' }: { path?: string; verb?: string }): object => ({
  Path: path,
  Verb: verb
})

/** A review must not have a name, labels or any other metadata except `managedFields`. */
function validateEmptyMetadata({ metadata }: ApiObject, detail = 'must be empty'): FieldError[] {
  const { managedFields: _, ...meta } = metadata ?? {}
  return Object.values(meta).some(value => value !== undefined && value !== '')
    ? [field.invalid('metadata', metadata, detail)]
    : []
}

const validateSubject = ({ spec: { user = '', groups = [] } = {} }: SubjectReview): FieldError[] =>
  user === '' && groups.length === 0
    ? [field.invalid('spec.user', '', 'at least one of user or group must be specified')]
    : []

type Requirement = NonNullable<Selector['requirements']>[number]

/**
 * Formats a selector in query-string syntax. Requirements that this syntax cannot express are omitted, which can only
 * broaden the access being checked.
 */
const formatSelector = (
  selector: Selector | undefined,
  textOf: (requirement: Requirement) => string | undefined
): string | undefined =>
  selector?.rawSelector || selector?.requirements?.flatMap(requirement => textOf(requirement) ?? []).join(',')

function formatFieldRequirement({ key = '', operator, values = [] }: Requirement): string | undefined {
  const sign = operator === 'In' ? '=' : operator === 'NotIn' ? '!=' : undefined
  return sign === undefined || values.length !== 1 || /[,=!\\]/.test(key + values[0])
    ? undefined
    : key + sign + values[0]
}

function formatLabelRequirement({ key = '', operator, values = [] }: Requirement): string | undefined {
  if (operator === 'In' || operator === 'NotIn') return `${key} ${operator.toLowerCase()} (${values.join(',')})`
  return operator === 'Exists' ? key : operator === 'DoesNotExist' ? `!${key}` : undefined
}

function* authorizeReview(context: VirtualContext, user: User, { spec }: AccessReview): Flow<object> {
  const attributes = spec?.resourceAttributes
  const path = spec?.nonResourceAttributes
  const { decision, reason } = yield* decide(context.authorization, user, {
    verb: attributes?.verb ?? path?.verb ?? '',
    group: attributes?.group ?? '',
    version: attributes?.version || '*', // As in upstream, an empty version means any version.
    resource: attributes?.resource ?? '',
    subresource: attributes?.subresource ?? '',
    namespace: attributes?.namespace ?? '',
    name: attributes?.name ?? '',
    selector: formatSelector(attributes?.fieldSelector, formatFieldRequirement),
    labels: formatSelector(attributes?.labelSelector, formatLabelRequirement),
    ...(path === undefined ? {} : { path: path.path ?? '' })
  })
  return {
    allowed: decision === 'allow',
    ...(decision === 'deny' ? { denied: true } : {}),
    ...(reason === undefined ? {} : { reason })
  }
}
