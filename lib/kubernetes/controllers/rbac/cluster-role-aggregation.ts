// Fills each ClusterRole that has an aggregation rule with the rules of the ClusterRoles that it selects (upstream's
// clusterrole-aggregation-controller).
//
// The default roles are created with their rules already aggregated. The controller therefore starts only when another
// role exists or a default role changes.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ClusterRole, PolicyRule } from '../../kinds/index.js'
import { matchesLabels, selectorOf, semanticEqual } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'

export const clusterRoleAggregationController: ControllerDefinition = {
  name: 'clusterrole-aggregation-controller',
  queueName: 'ClusterRoleAggregator',
  start: scope => new ClusterRoleAggregation(scope)
}

class ClusterRoleAggregation {
  readonly #scope: ControllerScope
  readonly #roles

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const queue = scope.loop({ reconcile: name => this.#reconcile(name) })
    this.#roles = scope.informer({ resource: resources.clusterRoles })
    // Any role may be selected by any other, so every change queues all aggregated roles. Upstream does the same.
    const enqueueAggregatedRoles = (): void => {
      for (const { metadata, aggregationRule } of this.#roles.store.values())
        if (aggregationRule !== undefined) queue.add(metadata.name ?? '')
    }
    this.#roles.addHandler({
      add: enqueueAggregatedRoles,
      update: enqueueAggregatedRoles,
      delete: enqueueAggregatedRoles
    })
  }

  *#reconcile(name: string): Flow<ReconcileResult> {
    const role = this.#roles.store.get(name)
    if (role?.aggregationRule === undefined) return 'done'
    const rules = aggregatedRules(role, this.#roles.store.values())
    if (semanticEqual(rules, role.rules ?? [])) return 'done'
    const patch = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', metadata: { name }, rules }
    return doneOrRetry(
      yield* this.#scope.client.patch(resources.clusterRoles, { name }, patch, { type: 'apply', force: true })
    )
  }
}

/**
 * Returns the rules of all other roles that the selectors match, without duplicates. The roles of each selector are
 * taken in name order.
 */
export function aggregatedRules({ metadata, aggregationRule }: ClusterRole, all: Iterable<ClusterRole>): PolicyRule[] {
  const others = [...all].filter(other => other.metadata.name !== metadata.name)
  others.sort((a, b) => ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1))
  const rules = new Map<string, PolicyRule>()
  for (const selector of aggregationRule?.clusterRoleSelectors ?? []) {
    const labelSelector = selectorOf(selector)
    for (const other of others) {
      if (!matchesLabels(labelSelector, other.metadata.labels)) continue
      for (const rule of other.rules ?? []) {
        const key = ruleKey(rule)
        rules.getOrInsert(key, rule)
      }
    }
  }
  return [...rules.values()]
}

/** Returns a key that is equal for identical rules. */
const ruleKey = ({
  apiGroups = [],
  nonResourceURLs = [],
  resourceNames = [],
  resources: names = [],
  verbs = []
}: PolicyRule): string => JSON.stringify([apiGroups, nonResourceURLs, resourceNames, names, verbs])
