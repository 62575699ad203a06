// Tests that the playground names each wait after the loss of a node, and that the offered advance ends it.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { Playground } from '../../../../../lib/tools/dashboard/playground/index.js'
import { nodeWaitAt } from '../../../../../lib/tools/dashboard/views/index.js'
import { playgroundActors, webManifest } from '../playground/fixture-cluster.js'

const secondUs = 1_000_000

t.test('the advances lead from a dead node to its eviction', async t => {
  const history = new ClusterHistory()
  const script = [
    { atUs: secondUs, deed: { action: 'apply', text: webManifest } },
    { atUs: 5 * secondUs, deed: { action: 'kill', targets: ['worker-1'], stayDown: true } }
  ]
  const playground = new Playground({ cast: playgroundActors, seed: 7, script, record: added => history.add([added]) })
  const advance = (byUs: number) => {
    playground.run(playground.nowUs + byUs)
    return nodeWaitAt(history, playground.nowUs)
  }
  t.equal(advance(4 * secondUs), undefined)
  const grace = advance(2 * secondUs)
  t.match(grace.text, /^worker-1 is silent/)
  const toleration = advance(grace.advanceUs)
  t.match(toleration.text, /^worker-1 is NotReady/)
  t.equal(advance(toleration.advanceUs), undefined)
  const pods = history.objectsAt(playground.nowUs, 'pods/').filter(({ spec }) => spec.nodeName === 'worker-1')
  t.ok(pods.length > 0 && pods.every(({ metadata }) => metadata.deletionTimestamp !== undefined))
})
