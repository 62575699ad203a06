// Matching: whether a rule is about a request, and which of the matching rules fires.
//
// Guarantee: no rule matches what it takes to find and delete a Fault object: discovery and all other paths outside resources, and kabuki's own
// API group.

import { ask, type Flow, machineOf } from '../../../runtime/actor/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import { ownGroup } from '../../names/index.js'
import type { User } from '../authentication/user.js'
import type { Attributes } from '../authorization/authorizer.js'
import type { ApiFaults, ApiRule } from '../context/api-rule.js'

export interface Asked {
  readonly user: User
  /** The address of the actor that asks. A client over HTTP has none. */
  readonly from: string | undefined
  readonly attributes: Attributes
}

/** The page and the commands ask as this user. They have to work whatever is broken, so a rule hits them only if it names them. */
const toolsUser = 'system:root'
export const counterTimeoutMs = 10_000

export function matches(rule: ApiRule, { user, from, attributes }: Asked): boolean {
  if (attributes.path !== undefined || attributes.group === ownGroup) return false
  if (rule.user === undefined ? user.name === toolsUser : rule.user !== user.name) return false
  if (rule.group !== undefined && !user.groups.includes(rule.group)) return false
  if (rule.from !== undefined && !isFrom(rule.from, from, user)) return false
  if (rule.verbs !== undefined && !rule.verbs.includes(attributes.verb)) return false
  if (rule.namespace !== undefined && rule.namespace !== attributes.namespace) return false
  if (rule.name !== undefined && !matchesGlob(rule.name, attributes.name)) return false
  return rule.resource === undefined || isAmong(rule.resource.split(','), attributes)
}

/** Over HTTP a machine is known by the user of its kubelet. */
const isFrom = (names: readonly string[], from: string | undefined, user: User): boolean =>
  from === undefined ? names.some(name => user.name === `system:node:${name}`) : names.includes(from) || names.includes(machineOf(from))

function isAmong(resources: readonly string[], attributes: Attributes): boolean {
  if (resources.some(text => text.startsWith('-') && isResource(text.slice(1), attributes))) return false
  return resources.every(text => text.startsWith('-')) || resources.some(text => isResource(text, attributes))
}

/** As in RBAC, a resource does not stand for its subresources. */
function isResource(text: string, { resource, group, subresource }: Attributes): boolean {
  const [whole, part = ''] = text.split('/')
  return (whole === resource || whole === `${resource}.${group}`) && (part === '*' ? subresource !== '' : part === subresource)
}

/** The rule that fires, if any. None does if the counter is gone: then its rules have ended. */
export function* draw({ counter }: ApiFaults, matched: readonly ApiRule[]): Flow<ApiRule | undefined> {
  if (matched.length === 0) return undefined
  const drawn = yield* ask(counter, counterTimeoutMs, 'draw', { ids: matched.map(({ id }) => id) })
  return drawn.ok ? matched.find(({ id }) => id === drawn.value.id) : undefined
}
