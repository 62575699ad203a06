// Scenarios for the workload controllers.

import type { ClusterScenarioContext } from '../cluster-scenario-context.js'
import type { Scenario } from '../scenario-context.js'
import { claimSpec, image, pod, template, workload } from './sample-objects.js'

const oneByOne = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
const anyNodeTemplate = template('v1', { nodeSelector: {} })

export const workloadScenarios: readonly Scenario<ClusterScenarioContext>[] = [
  {
    name: 'deployment-rollout',
    async play(s) {
      await s.post('deployments', workload({ replicas: 2, strategy: oneByOne }))
      await s.compareState('made')
      await s.runPodsAndCompare('available')
      await s.patch('deployments/web', image('v2'))
      await s.compareState('the first new pod')
      await s.runPodsAndCompare('rolled out')
      await s.patch('deployments/web', image('v1'))
      await s.runPodsAndCompare('rolled back')
      await s.patch('deployments/web/scale', { spec: { replicas: 1 } })
      await s.runPodsAndCompare('scaled down')
    }
  },
  {
    name: 'deployment-stuck',
    async play(s) {
      await s.post('deployments', workload({ replicas: 2, strategy: oneByOne }))
      await s.runPodsAndCompare('available')
      await s.patch('deployments/web', image('unready'))
      await s.runPodsAndCompare('stuck')
      await s.patch('deployments/web', { spec: { replicas: 4 } })
      await s.runPodsAndCompare('scaled in proportion')
      await s.patch('deployments/web', { spec: { progressDeadlineSeconds: 1 } })
      await s.runPodsAndCompare('past its deadline')
      await s.patch('deployments/web', { spec: { paused: true } })
      await s.runPodsAndCompare('paused')
    }
  },
  {
    name: 'deployment-recreate',
    async play(s) {
      await s.post('deployments', workload({ strategy: { type: 'Recreate' }, revisionHistoryLimit: 0 }))
      await s.runPodsAndCompare('available')
      await s.patch('deployments/web', image('v2'))
      await s.compareState('the old pod ends first')
      await s.runPodsAndCompare('recreated')
    }
  },
  {
    name: 'deployment-refused',
    async play(s) {
      await s.post('deployments', workload({ template: template('v1', { serviceAccountName: 'late' }) }))
      await s.compareState('its pods are rejected')
      await s.post('serviceaccounts', { metadata: { name: 'late' } })
      await s.until('deployments/web', ({ status }) => status.replicas === 1)
      await s.runPodsAndCompare('available')
    }
  },
  {
    name: 'replicaset-adoption',
    async play(s) {
      await s.post('pods', pod('stray'))
      await s.runPodsAndCompare('a pod without an owner')
      await s.post('replicasets', workload({ replicas: 2 }))
      await s.runPodsAndCompare('adopted')
      await s.patch('pods/stray', { metadata: { labels: { app: 'other' } } })
      await s.runPodsAndCompare('released')
      await s.delete('replicasets/web', { propagationPolicy: 'Orphan' })
      await s.runPodsAndCompare('orphaned')
    }
  },
  {
    name: 'replicationcontroller',
    async play(s) {
      await s.post('replicationcontrollers', workload({ replicas: 2, selector: { app: 'web' } }))
      await s.runPodsAndCompare('available')
      await s.delete('replicationcontrollers/web')
      await s.runPodsAndCompare('its pods stay')
    }
  },
  {
    name: 'statefulset-rollout',
    async play(s) {
      await s.post('statefulsets', workload({ replicas: 2, serviceName: 'web' }))
      await s.compareState('the first pod')
      await s.runPodsAndCompare('available')
      await s.patch('statefulsets/web', {
        spec: { ...image('v2').spec, updateStrategy: { rollingUpdate: { partition: 1 } } }
      })
      await s.runPodsAndCompare('rolled out down to its partition')
      await s.patch('statefulsets/web', { spec: { updateStrategy: { rollingUpdate: { partition: 0 } } } })
      await s.runPodsAndCompare('rolled out')
      await s.patch('statefulsets/web', image('unready'))
      await s.runPodsAndCompare('stuck')
    }
  },
  {
    name: 'statefulset-claims',
    async play(s) {
      const volumeClaimTemplates = [
        { metadata: { name: 'data', labels: { of: 'claim' }, annotations: { a: 'b' } }, spec: claimSpec }
      ]
      const persistentVolumeClaimRetentionPolicy = { whenDeleted: 'Delete', whenScaled: 'Delete' }
      const spec = {
        replicas: 2,
        podManagementPolicy: 'Parallel',
        volumeClaimTemplates,
        persistentVolumeClaimRetentionPolicy
      }
      await s.post('statefulsets', workload(spec))
      await s.compareState('its claims wait for volumes')
      await s.patch('statefulsets/web', { spec: { replicas: 1 } })
      await s.runPodsAndCompare('scaled down')
      await s.delete('statefulsets/web')
      await s.runPodsAndCompare('deleted')
    }
  },
  {
    name: 'statefulset-orphaned',
    async play(s) {
      await s.post('statefulsets', workload({ serviceName: 'web' }))
      await s.runPodsAndCompare('available')
      await s.delete('statefulsets/web', { propagationPolicy: 'Orphan' })
      await s.runPodsAndCompare('orphaned')
      await s.post('statefulsets', workload({ serviceName: 'web' }))
      await s.compareState('recreated')
    }
  },
  {
    name: 'statefulset-refused',
    async play(s) {
      await s.post('statefulsets', workload({ template: template('v1', { serviceAccountName: 'none' }) }))
      await s.compareState('its pod is rejected')
    }
  },
  {
    name: 'daemonset-rollout',
    async play(s) {
      await s.post('daemonsets', workload({ template: anyNodeTemplate }))
      await s.compareState('made')
      await s.runPodsAndCompare('available')
      await s.patch('daemonsets/web', image('v2'))
      await s.runPodsAndCompare('rolled out')
      await s.patch('daemonsets/web', { spec: { template: template('v3', { nodeSelector: { disk: 'none' } }) } })
      await s.runPodsAndCompare('on no node')
    }
  },
  {
    name: 'daemonset-stuck',
    async play(s) {
      await s.post('daemonsets', workload({ revisionHistoryLimit: 0, updateStrategy: oneByOne }))
      await s.runPodsAndCompare('available')
      await s.patch('daemonsets/web', image('v2'))
      await s.runPodsAndCompare('rolled out')
      await s.patch('daemonsets/web', image('unready'))
      await s.runPodsAndCompare('stuck')
    }
  },
  {
    name: 'daemonset-refused',
    async play(s) {
      await s.post('daemonsets', workload({ template: template('v1', { serviceAccountName: 'none' }) }))
      await s.compareState('its pod is rejected')
    }
  }
]
