// Decides whether a fault rule matches a request, and which of the matching rules fires.
//
// No rule ever matches the requests needed to find and delete a Fault object. These are discovery, all other
// non-resource paths, and kabuki's own API group.

import { ask, type Flow, machineOf } from '../../../runtime/actor/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import { kabukiGroup } from '../../names/index.js'
import type { User } from '../authentication/user.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'
import type { ApiFaults, ApiRule } from '../context/api-fault-rule.js'

export interface FaultCandidate {
  readonly user: User
  /** The address of the calling actor, or undefined for an HTTP client. */
  readonly from: string | undefined
  readonly attributes: AuthorizationAttributes
}

/**
 * The dashboard and the CLI commands send requests as this user. They must keep working during any fault, so a rule
 * affects them only if it names this user.
 */
const toolsUser = 'system:root'
export const counterTimeoutMs = 10_000

export function matchesFaultRule(rule: ApiRule, { user, from, attributes }: FaultCandidate): boolean {
  if (attributes.path !== undefined || attributes.group === kabukiGroup) return false
  if (rule.user === undefined ? user.name === toolsUser : rule.user !== user.name) return false
  if (rule.group !== undefined && !user.groups.includes(rule.group)) return false
  if (rule.from !== undefined && !matchesSource(rule.from, from, user)) return false
  if (rule.verbs !== undefined && !rule.verbs.includes(attributes.verb)) return false
  if (rule.namespace !== undefined && rule.namespace !== attributes.namespace) return false
  if (rule.name !== undefined && !matchesGlob(rule.name, attributes.name)) return false
  return rule.resource === undefined || matchesResourceList(rule.resource.split(','), attributes)
}

/** An HTTP request has no actor address, so its machine is identified by the kubelet's user name. */
const matchesSource = (names: readonly string[], from: string | undefined, user: User): boolean =>
  from === undefined
    ? names.some(name => user.name === `system:node:${name}`)
    : names.includes(from) || names.includes(machineOf(from))

function matchesResourceList(resources: readonly string[], attributes: AuthorizationAttributes): boolean {
  if (resources.some(text => text.startsWith('-') && matchesResource(text.slice(1), attributes))) return false
  return resources.every(text => text.startsWith('-')) || resources.some(text => matchesResource(text, attributes))
}

/** As in RBAC, a resource name does not match the resource's subresources. */
function matchesResource(text: string, { resource, group, subresource }: AuthorizationAttributes): boolean {
  const [ruleResource, ruleSubresource = ''] = text.split('/')
  return (
    (ruleResource === resource || ruleResource === `${resource}.${group}`) &&
    (ruleSubresource === '*' ? subresource !== '' : ruleSubresource === subresource)
  )
}

/** Returns the rule that fires, if any. No rule fires if the counter actor is gone, because its rules end with it. */
export function* pickFiringRule({ counter }: ApiFaults, matched: readonly ApiRule[]): Flow<ApiRule | undefined> {
  if (matched.length === 0) return undefined
  const result = yield* ask(counter, counterTimeoutMs, 'draw', { ids: matched.map(({ id }) => id) })
  return result.ok ? matched.find(({ id }) => id === result.value.id) : undefined
}
