// Matches requests against FlowSchemas. A request belongs to the first matching schema in order of precedence
// (apiserver, pkg/util/flowcontrol/rule.go).

import type { FlowSchema, PolicyRules } from '../../kinds/index.js'
import type { User } from '../authentication/user.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'

const serviceAccountPrefix = 'system:serviceaccount:'

/** Returns the schemas in the order in which they are matched. */
export const sortByPrecedence = (schemas: readonly FlowSchema[]): readonly FlowSchema[] =>
  schemas.toSorted(
    (a, b) =>
      (a.spec.matchingPrecedence ?? 0) - (b.spec.matchingPrecedence ?? 0) ||
      ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1)
  )

export const matchesFlowSchema = (
  { spec: { rules = [] } }: FlowSchema,
  user: User,
  attributes: AuthorizationAttributes
): boolean =>
  rules.some(
    rule =>
      matchesSubject(user, rule.subjects) &&
      (attributes.path === undefined ? matchesResourceRule(rule, attributes) : matchesNonResourceRule(rule, attributes))
  )

/** Returns the flow distinguisher, which divides a schema's requests into flows. */
export function distinguisherOf({ spec }: FlowSchema, user: User, { namespace }: AuthorizationAttributes): string {
  switch (spec.distinguisherMethod?.type) {
    case 'ByUser':
      return user.name
    case 'ByNamespace':
      return namespace
    default:
      return ''
  }
}

const matchesSubject = ({ name, groups }: User, subjects: PolicyRules['subjects'] = []): boolean =>
  subjects.some(({ kind, user, group, serviceAccount }) => {
    switch (kind) {
      case 'User':
        return user?.name === '*' || user?.name === name
      case 'Group':
        return group?.name === '*' || groups.includes(group?.name ?? '')
      case 'ServiceAccount': {
        const prefix = `${serviceAccountPrefix}${serviceAccount?.namespace}:`
        return serviceAccount?.name === '*' ? name.startsWith(prefix) : name === `${prefix}${serviceAccount?.name}`
      }
      default:
        return false
    }
  })

const matchesValue = (list: readonly string[] = [], value: string): boolean =>
  (list.length === 1 && list[0] === '*') || list.includes(value)

function matchesResourceRule(
  { resourceRules = [] }: PolicyRules,
  { verb, group, resource, subresource, namespace }: AuthorizationAttributes
): boolean {
  const resourcePath = subresource === '' ? resource : `${resource}/${subresource}`
  return resourceRules.some(
    rule =>
      matchesValue(rule.verbs, verb) &&
      matchesValue(rule.resources, resourcePath) &&
      matchesValue(rule.apiGroups, group) &&
      (namespace === '' ? rule.clusterScope === true : matchesValue(rule.namespaces, namespace))
  )
}

const matchesNonResourceRule = (
  { nonResourceRules = [] }: PolicyRules,
  { verb, path = '' }: AuthorizationAttributes
): boolean =>
  nonResourceRules.some(
    ({ verbs, nonResourceURLs = [] }) =>
      matchesValue(verbs, verb) &&
      nonResourceURLs.some(url => url === '*' || url === path || path.startsWith(`${url.replace(/\/?\*?$/, '')}/`))
  )
