// Tests that a user can get out of the deadlock that a dead webhook causes, after a new start and by `reset()`.

import { createServer } from 'node:net'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { testdir } from '../support/testdir.js'
import { TestCluster } from './cli-cluster-harness.js'
import { useSharedCluster } from './shared-cluster.js'

const cluster = await useSharedCluster()
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web' },
  spec: { containers: [{ name: 'web', image: 'nginx' }] }
}
const missingService = { service: { namespace: 'default', name: 'dead' } }
const wayOut = '`kubectl delete validatingwebhookconfiguration dead`'

const webhookOnEverything = (clientConfig: object) => ({
  apiVersion: 'admissionregistration.k8s.io/v1',
  kind: 'ValidatingWebhookConfiguration',
  metadata: { name: 'dead' },
  webhooks: [
    {
      name: 'dead.example.com',
      clientConfig,
      rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] }],
      admissionReviewVersions: ['v1'],
      sideEffects: 'None'
    }
  ]
})

t.test('kabuki up on data with a webhook that hangs comes up, and says how to get out', async t => {
  const silent = createServer(socket => socket.on('error', () => undefined).unref())
  await new Promise<void>(resolve => silent.listen(0, '127.0.0.1', resolve))
  silent.unref()
  const dataDir = `${testdir(t)}/data`
  const first = await startCluster({ nodes: 1, stores: 1, dataDir })
  t.teardown(() => first.stop())
  await first.client.create(webhookOnEverything({ url: `https://127.0.0.1:${silent.address().port}/` }))
  await first.stop()

  const second = await TestCluster.up({ dataDir })
  t.teardown(() => second.end())
  t.match(await second.kabukiOk('status'), wayOut)
  t.match(second.output, wayOut)
  await second.kubectlOk('delete', 'validatingwebhookconfiguration', 'dead')
  await second.kubectlOk('run', 'web', '--image=nginx')
  await second.kubectlOk('wait', '--for=condition=Ready', 'pod/web')
  t.notMatch(await second.kabukiOk('status'), wayOut)
})

t.test('reset() removes a dead webhook that has stopped the leaders', async t => {
  await cluster.client.create(webhookOnEverything(missingService))
  for (const component of ['scheduler', 'controller-manager', 'worker-1/kubelet']) await cluster.chaos.kill(component)
  await cluster.reset({ faults: true })
  await cluster.client.apply(pod)
  await cluster.settled()
  t.equal((await cluster.client.until(pod, Boolean)).status.phase, 'Running')
})
