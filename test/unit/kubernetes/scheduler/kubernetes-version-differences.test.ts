// Tests the changes to scheduler plugins in Kubernetes 1.35 to 1.37.

import t from 'tap'
import { gatesOf, type KubernetesVersion } from '../../../../lib/kubernetes/feature-gates/index.js'
import { checkDeviceReadiness } from '../../../../lib/kubernetes/scheduler/dra/binding-conditions.js'
import { scoreNodes } from '../../../../lib/kubernetes/scheduler/filter-and-score.js'
import {
  Cluster,
  checkNode,
  defaultPlugins,
  parseSchedulerSettings
} from '../../../../lib/kubernetes/scheduler/index.js'
import { info, node, pod } from './fixtures.js'

const claimPod = info(
  pod('p', { requests: { cpu: '2' }, spec: { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'c' } }] } })
)

function clusterOf(kubernetesVersion: KubernetesVersion): Cluster {
  const cluster = new Cluster(gatesOf({ kubernetesVersion }))
  const { classes, claims, capacities, attachments } = cluster.storage
  classes.set('s', { metadata: { name: 's' }, provisioner: 'csi', volumeBindingMode: 'WaitForFirstConsumer' } as never)
  claims.set('default/c', {
    metadata: { name: 'c' },
    spec: { storageClassName: 's', resources: { requests: { storage: '1Gi' } } }
  } as never)
  capacities.drivers.set('csi', { spec: { storageCapacity: true, preventPodSchedulingIfMissing: true } } as never)
  attachments.setNode({ metadata: { name: 'a' }, spec: { drivers: [{ name: 'csi' }] } } as never)
  for (const [name, capacity] of Object.entries({ a: '2Gi', b: '10Gi' })) {
    cluster.setNode(node(name))
    capacities.known.set(name, {
      storageClassName: 's',
      capacity,
      nodeTopology: { matchLabels: { 'kubernetes.io/hostname': name } }
    } as never)
  }
  return cluster
}

t.test('balance and storage scores, and the check for a missing CSI driver, depend on the version', async t => {
  const rows = [
    ['1.35', '75,75', '0,0', ','],
    ['1.36', '62,62', '0,0', ','],
    ['1.37', '62,62', '50,90', ',csi CSI driver is not installed on the node']
  ] as const
  for (const [version, ...expected] of rows) {
    const cluster = clusterOf(version)
    const scores = (name: string) =>
      scoreNodes(
        claimPod,
        cluster,
        cluster.nodes,
        defaultPlugins.filter(item => item.name === name)
      ).join()
    const rejections = cluster.nodes.map(item => checkNode(claimPod, item, cluster)?.reasons).join()
    t.strictSame([scores('NodeResourcesBalancedAllocation'), scores('VolumeBinding'), rejections], expected, version)
  }
})

t.test('a plugin argument is rejected unless its feature gate is enabled', async t => {
  const pluginConfig = [
    { name: 'DynamicResources', args: { bindingTimeout: '5s' } },
    { name: 'VolumeBinding', args: { shape: [{ utilization: 0, score: 0 }] } }
  ]
  const file = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    profiles: [{ pluginConfig }]
  }
  const read = (['1.35', '1.36', '1.37'] as const).map(kubernetesVersion =>
    parseSchedulerSettings(file, [], gatesOf({ kubernetesVersion }))
  )
  t.strictSame(
    read.map(item => (item.ok ? 0 : item.errors.length)),
    [2, 1, 0]
  )
})

t.test("waiting for a device's binding conditions times out", async t => {
  const allocation = {
    allocationTimestamp: '1970-01-01T00:00:05Z',
    devices: { results: [{ bindingConditions: ['Ready'] }] }
  }
  const claim = { metadata: { name: 'c' }, status: { allocation } } as never
  t.strictSame(
    [checkDeviceReadiness(claim, 5000), checkDeviceReadiness(claim, 5001)],
    [false, 'device binding timeout: claim=c']
  )
})
