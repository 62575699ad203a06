// Tests that the volumes of a CSI driver on the host are attached, staged, published and released. It covers a
// persistent volume and an inline ephemeral volume.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Test } from 'tap'
import { skipUnlessUnixSockets } from '../../support/prerequisites.js'
import { until } from '../cli-cluster-harness.js'
import { FakeCsiDriver } from './fake-csi-driver.js'
import type { ScenarioContext, WorkloadScenario } from './scenario.js'

const name = 'files.example.com'
const node = 'worker-1'

export const kubeletRoots = (dataDir: string): string => join(dataDir, 'kubelets')
/** Returns the `kabuki up` flags that let a driver on the host find the kubelets' directories. */
export const csiDriverArgs = (dataDir: string): readonly string[] =>
  skipUnlessUnixSockets ? [] : ['--kubelet-root-dir', kubeletRoots(dataDir)]

const csiDriver = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'CSIDriver',
  metadata: { name },
  spec: { attachRequired: true, podInfoOnMount: true, volumeLifecycleModes: ['Persistent', 'Ephemeral'] }
}
const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'key' }, stringData: { word: 'sesame' } }

const storage = (namespace: string) => [
  {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'driven' },
    spec: {
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '1Gi' },
      claimRef: { namespace, name: 'driven' },
      csi: {
        driver: name,
        volumeHandle: 'one',
        nodeStageSecretRef: { namespace, name: 'key' },
        volumeAttributes: { speed: 'high' }
      },
      persistentVolumeReclaimPolicy: 'Retain',
      storageClassName: ''
    }
  },
  {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'driven' },
    spec: {
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '1Gi' } },
      storageClassName: '',
      volumeName: 'driven'
    }
  }
]

const consumerPod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'user' },
  spec: {
    nodeSelector: { 'example.com/rack': 'r1' }, // The driver reports this topology label for its node.
    terminationGracePeriodSeconds: 1, // With 0, the Pod object would be deleted before its volumes are released.
    volumes: [
      { name: 'kept', persistentVolumeClaim: { claimName: 'driven' } },
      { name: 'own', csi: { driver: name, volumeAttributes: { size: 'small' } } }
    ],
    containers: [
      {
        name: 'user',
        image: 'busybox',
        command: [
          'sh',
          '-c',
          'echo from the pod > /kept/page; while ! cat /kept/answer; do sleep 0.2; done; echo mine > /own/x; sleep 1000'
        ],
        volumeMounts: [
          { name: 'kept', mountPath: '/kept' },
          { name: 'own', mountPath: '/own' }
        ]
      }
    ]
  }
}

async function run(t: Test, { cluster, kubectl, apply, namespace }: ScenarioContext): Promise<void> {
  const driver = new FakeCsiDriver(name, join(cluster.dataDir, 'driven'))
  t.teardown(() => driver.stop())
  await driver.start(join(kubeletRoots(cluster.dataDir), node))
  await apply(csiDriver, secret, ...storage(namespace), consumerPod)
  const attachmentNameArgs = [
    'get',
    'volumeattachments',
    '-o',
    `jsonpath={.items[?(@.spec.attacher=="${name}")].metadata.name}`
  ]
  await until('a VolumeAttachment exists', async () => (await kubectl(...attachmentNameArgs)) !== '')
  const attached = { status: { attached: true, attachmentMetadata: { disk: 'sda' } } }
  const patch = ['--subresource=status', '--type=merge', '-p', JSON.stringify(attached)]
  await kubectl('patch', 'volumeattachment', await kubectl(...attachmentNameArgs), ...patch)
  await kubectl('wait', 'pod/user', '--for=condition=Ready')
  const sharedFile = join(driver.folder('one'), 'page')
  await until(
    'the host sees what the pod wrote',
    async () => existsSync(sharedFile) && readFileSync(sharedFile, 'utf8') === 'from the pod\n'
  )
  driver.write('one', 'answer', 'from the host\n')
  await until('the pod sees what the host wrote', async () => /from the host/.test(await kubectl('logs', 'user')))
  const [stage, publish] = driver.calls.filter(({ csiRequest }) => csiRequest.volumeId === 'one')
  t.match(stage, {
    name: 'NodeStageVolume',
    csiRequest: { secrets: [{ key: 'word', value: 'sesame' }], publishContext: [{ key: 'disk' }] }
  })
  t.match(publish, { name: 'NodePublishVolume', csiRequest: { volumeContext: [{ key: 'speed', value: 'high' }] } })
  const ephemeralCall = driver.calls.find(({ csiRequest }) => csiRequest.volumeId !== 'one')
  const volumeContext = Object.fromEntries(
    (ephemeralCall?.csiRequest.volumeContext ?? []).map(({ key, value }) => [key, value])
  )
  t.match(volumeContext, {
    size: 'small',
    'csi.storage.k8s.io/pod.name': 'user',
    'csi.storage.k8s.io/ephemeral': 'true'
  })
  t.match(
    await kubectl('get', 'csinode', node, '-o', 'jsonpath={.spec.drivers}'),
    /"count":5.*node-of-mine.*example.com\/rack/
  )
  const metrics = await kubectl('get', '--raw', `/api/v1/nodes/${node}/proxy/metrics`)
  t.match(metrics, `kubelet_volume_stats_used_bytes{namespace="${namespace}",persistentvolumeclaim="driven"} 30`)
  await kubectl('delete', 'pod', 'user')
  const teardownCalls = driver.calls.slice(3).map(call => call.name)
  t.strictSame(
    teardownCalls.sort(),
    ['NodeUnpublishVolume', 'NodeUnpublishVolume', 'NodeUnstageVolume'],
    'the volumes are unpublished and unstaged before the pod is deleted'
  )
  await until('the volume is detached', async () => (await kubectl(...attachmentNameArgs)) === '')
  t.equal(readFileSync(sharedFile, 'utf8'), 'from the pod\n')
  await kubectl('delete', 'pvc', 'driven')
  await kubectl('delete', 'pv', 'driven')
}

export const csiVolumes: WorkloadScenario = {
  name: 'csi-volumes',
  title: 'CSI volumes are attached, staged, published and released',
  skip: skipUnlessUnixSockets,
  run
}
