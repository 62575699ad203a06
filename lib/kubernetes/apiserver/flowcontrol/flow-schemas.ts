// Matches requests against FlowSchemas. A request belongs to the first matching schema in order of precedence
// (apiserver, pkg/util/flowcontrol/rule.go).

import type { FlowSchema, PolicyRules } from '../../kinds/index.js'
import type { User } from '../authentication/user.js'
import type { Attributes } from '../authorization/authorizer.js'

const accountsOf = 'system:serviceaccount:'

/** Returns the schemas in the order in which they are matched. */
export const inOrder = (schemas: readonly FlowSchema[]): readonly FlowSchema[] =>
  [...schemas].sort(
    (a, b) =>
      (a.spec.matchingPrecedence ?? 0) - (b.spec.matchingPrecedence ?? 0) || ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1)
  )

export const matches = ({ spec: { rules = [] } }: FlowSchema, user: User, attributes: Attributes): boolean =>
  rules.some(rule => isOf(user, rule.subjects) && (attributes.path === undefined ? isResource(rule, attributes) : isPath(rule, attributes)))

/** Returns the flow distinguisher, which divides a schema's requests into flows. */
export function distinguisherOf({ spec }: FlowSchema, user: User, { namespace }: Attributes): string {
  switch (spec.distinguisherMethod?.type) {
    case 'ByUser':
      return user.name
    case 'ByNamespace':
      return namespace
    default:
      return ''
  }
}

const isOf = ({ name, groups }: User, subjects: PolicyRules['subjects'] = []): boolean =>
  subjects.some(({ kind, user, group, serviceAccount }) => {
    switch (kind) {
      case 'User':
        return user?.name === '*' || user?.name === name
      case 'Group':
        return group?.name === '*' || groups.includes(group?.name ?? '')
      case 'ServiceAccount': {
        const prefix = `${accountsOf}${serviceAccount?.namespace}:`
        return serviceAccount?.name === '*' ? name.startsWith(prefix) : name === `${prefix}${serviceAccount?.name}`
      }
      default:
        return false
    }
  })

const has = (list: readonly string[] = [], one: string): boolean => (list.length === 1 && list[0] === '*') || list.includes(one)

function isResource({ resourceRules = [] }: PolicyRules, { verb, group, resource, subresource, namespace }: Attributes): boolean {
  const named = subresource === '' ? resource : `${resource}/${subresource}`
  return resourceRules.some(
    rule =>
      has(rule.verbs, verb) &&
      has(rule.resources, named) &&
      has(rule.apiGroups, group) &&
      (namespace === '' ? rule.clusterScope === true : has(rule.namespaces, namespace))
  )
}

const isPath = ({ nonResourceRules = [] }: PolicyRules, { verb, path = '' }: Attributes): boolean =>
  nonResourceRules.some(
    ({ verbs, nonResourceURLs = [] }) =>
      has(verbs, verb) && nonResourceURLs.some(url => url === '*' || url === path || path.startsWith(`${url.replace(/\/?\*?$/, '')}/`))
  )
