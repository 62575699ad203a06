// Tests that the time of a coming eviction is attributed to the taint that set it.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { WorkloadCluster } from './workload-cluster.js'

const tolerate = (key, tolerationSeconds) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds })

t.test('an eviction names the taint that set its time, whatever changes afterwards', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  const taint = (...keys) =>
    cluster.patch('/api/v1/nodes/worker-1', { spec: { taints: keys.map(key => ({ key, effect: 'NoExecute' })) } })
  const wait = () => cluster.why('pod/web').waiting.find(({ text }) => text.includes('evict'))
  cluster.runPod('web', { tolerations: [tolerate('slow', 60), tolerate('quick', 5)] })
  taint('slow')
  const { text, steps } = wait()
  const [time] = /\d\d:\d\d:\d\d/.exec(text)
  const eviction = `taint-eviction-controller evicts the pod at ${time}`
  t.equal(text, `${eviction}, when its toleration of slow expires.`)

  taint('slow', 'quick')
  t.equal(
    wait().text,
    `${eviction}, when its toleration of slow expires. Its shorter toleration of quick does not move that time.`
  )
  t.strictSame(wait().steps, steps)

  const kept = `${eviction}, when its former toleration of slow (60 s) expires. A scheduled eviction keeps its time, although`
  taint('quick')
  t.equal(wait().text, `${kept} that taint is gone.`)

  taint('slow')
  const { tolerations } = cluster.get(`${inDefault}/pods/web`).spec
  cluster.patch(`${inDefault}/pods/web`, { spec: { tolerations: tolerations.with(0, tolerate('slow', 600)) } })
  t.equal(wait().text, `${kept} that toleration has changed.`)

  cluster.wait(60)
  t.match(cluster.why('pod/web').text, /its\s+toleration\s+of\s+60\s+s\s+had\s+expired/)
})
