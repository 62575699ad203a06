// Tests the back-off of a container that its liveness probe keeps ending.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

t.test('a container is restarted at once until its back-off is longer than its life', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  const livenessProbe = { tcpSocket: { port: 80 }, initialDelaySeconds: 30, periodSeconds: 1, failureThreshold: 1 }
  cluster.runPod('web', { containers: [{ name: 'main', image: 'nginx', livenessProbe }] })
  cluster.inject('fail-probe', 'pod/web', { probe: 'liveness' })
  const status = () => cluster.get(`${inDefault}/pods/web`).status.containerStatuses[0]
  cluster.until('the container backs off', () => status().state.waiting?.reason === 'CrashLoopBackOff', 300)
  t.equal(status().restartCount, 4, 'the back-offs of 10 s and 20 s passed while it ran')
})
