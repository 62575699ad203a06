// Table rows for API rules. test/unit/kubernetes/apiserver/faults.slow.test.ts tests each effect in detail.

import type { ClusterUnderTest } from '../cluster-under-test.js'
import { isWorking } from '../health-checks.js'
import type { FaultRow } from '../row-runner.js'
import { components, noTarget, type TargetCases, unstarted } from '../target-cases.js'

const respondsNormally = async (cluster: ClusterUnderTest, name: string): Promise<boolean> =>
  (await cluster.request('GET', `/api/v1/namespaces/default/configmaps/${name}`)).code === 404

const schedulersUser: TargetCases = {
  'a user': () => ({
    selector: { targets: [], user: 'system:kube-scheduler' },
    victims: ['scheduler'],
    unaffected: ['deployment-controller']
  })
}

const singleObjectRule = { action: 'api', resource: 'configmaps', name: 'hit' }

export const apiRows: readonly FaultRow[] = [
  ...[{ fail: 500 }, { loseAnswer: true }, { reset: true }, { delayMs: 20_000 }, { hold: 'after' }].map(effect => ({
    fault: { ...singleObjectRule, ...effect },
    targetCases: [noTarget],
    isHealthy: respondsNormally
  })),
  {
    fault: { action: 'api', verb: 'update,patch', fail: 503 },
    targetCases: [components, unstarted('daemonset-controller')],
    isHealthy: isWorking
  },
  {
    fault: { action: 'api', resource: 'pods', watch: 'hold' },
    targetCases: [schedulersUser],
    isHealthy: isWorking,
    healAction: 'release'
  }
]
