// Table rows for API rules. test/kubernetes/apiserver/faults.test.ts tests each effect in detail.

import { type Aims, components, nobody, unstarted } from '../aims.js'
import type { Row } from '../row.js'
import type { Subject } from '../subject.js'
import { works } from '../works.js'

const isAnswered = async (cluster: Subject, name: string): Promise<boolean> =>
  (await cluster.request('GET', `/api/v1/namespaces/default/configmaps/${name}`)).code === 404

const schedulersUser: Aims = {
  'a user': () => ({ whom: { targets: [], user: 'system:kube-scheduler' }, victims: ['scheduler'], spared: ['deployment-controller'] })
}

const ofOneObject = { action: 'api', resource: 'configmaps', name: 'hit' }

export const apiRows: readonly Row[] = [
  ...[{ fail: 500 }, { loseAnswer: true }, { reset: true }, { delayMs: 20_000 }, { hold: 'after' }].map(effect => ({
    fault: { ...ofOneObject, ...effect },
    aims: [nobody],
    isWell: isAnswered
  })),
  { fault: { action: 'api', verb: 'update,patch', fail: 503 }, aims: [components, unstarted('daemonset-controller')], isWell: works },
  { fault: { action: 'api', resource: 'pods', watch: 'hold' }, aims: [schedulersUser], isWell: works, mend: 'release' }
]
