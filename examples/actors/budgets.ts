// A controller that gives each multi-replica Deployment a PodDisruptionBudget, so that a drain evicts its pods one at a
// time.
//
//   kabuki controller add budgets.ts

import { defineController } from 'kabuki/actors'

const Deployment = { apiVersion: 'apps/v1', kind: 'Deployment' }
const Budget = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' }

export default defineController({
  name: 'budgets',
  for: Deployment,
  owns: [Budget],
  rules: [{ apiGroups: ['policy'], resources: ['poddisruptionbudgets'], verbs: ['create', 'patch', 'delete'] }],

  *reconcile({ client }, request) {
    const deployment = yield* client.get(Deployment, request)
    // The garbage collector deletes its budget.
    if (deployment === undefined || deployment.metadata.deletionTimestamp) return
    const name = { namespace: request.namespace, name: `${request.name}-one-at-a-time` }
    if (deployment.spec.replicas > 1) {
      const spec = { maxUnavailable: 1, selector: deployment.spec.selector }
      yield* client.apply({ ...Budget, metadata: name, spec }, { owner: deployment })
    } else {
      const budget = yield* client.get(Budget, name)
      if (budget !== undefined) yield* client.delete(budget)
    }
  }
})
