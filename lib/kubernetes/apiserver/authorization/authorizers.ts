// Builds the ordered list of authorizers.

import { isFloodUser } from '../authentication/flood-user.js'
import { mastersGroup } from '../authentication/user.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { type Authorizer, allowed, noOpinion } from './authorizer.js'
import type { BuiltInAuthorizer } from './configuration.js'
import { nodeAuthorizer } from './node/node-authorizer.js'
import { rbacAuthorizer } from './rbac/rbac-authorizer.js'
import { WebhookAuthorizer, type WebhookAuthorizerSettings } from './webhook-authorizer.js'

/** As upstream, system:masters may do everything, regardless of the other authorizers. So may a flood. */
const masters: Authorizer = {
  name: 'SystemMasters',
  decide: user => (user.groups.includes(mastersGroup) || isFloodUser(user) ? allowed : noOpinion)
}

/** Allows every request that no earlier authorizer denied. */
const alwaysAllow: Authorizer = {
  name: 'AlwaysAllow',
  decide: () => allowed,
  rules: () => ({
    resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }],
    nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }]
  })
}

const alwaysDeny: Authorizer = {
  name: 'AlwaysDeny',
  decide: () => ({ decision: 'deny', reason: 'everything is forbidden.' })
}

const builtIn: Readonly<Record<BuiltInAuthorizer, Authorizer>> = {
  Node: nodeAuthorizer,
  RBAC: rbacAuthorizer,
  AlwaysAllow: alwaysAllow,
  AlwaysDeny: alwaysDeny
}

/** An authorizer that is consulted after `masters`. */
export type AuthorizerSettings = { readonly type: BuiltInAuthorizer } | WebhookAuthorizerSettings

interface AuthorizerOptions {
  readonly allowsAll?: boolean | undefined
  readonly settings?: { readonly authorizers?: readonly AuthorizerSettings[] } | undefined
}

export function authorizersOf(
  ctx: ServerContext,
  { allowsAll = false, settings }: AuthorizerOptions
): readonly Authorizer[] {
  const configured = settings?.authorizers
  if (configured !== undefined)
    return [
      masters,
      ...configured.map(entry => (entry.type === 'Webhook' ? new WebhookAuthorizer(ctx, entry) : builtIn[entry.type]))
    ]
  return [masters, nodeAuthorizer, rbacAuthorizer, ...(allowsAll ? [alwaysAllow] : [])]
}
