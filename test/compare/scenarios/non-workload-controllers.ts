// Scenarios for endpoints, disruption budgets, quotas, scheduling, garbage collection and namespace deletion.

import type { ClusterScenarioContext } from '../cluster-scenario-context.js'
import type { Scenario } from '../scenario-context.js'
import { claimSpec, container, eviction, isGone, ownedConfigMap, pod, service, workload } from './sample-objects.js'

const selector = { app: 'web' }
const withFinalizer = { finalizers: ['example.com/hold'] }
const removeFinalizers = { metadata: { finalizers: null } }
const withCpuRequest = (cpu: string) => ({ containers: [container('v1', { resources: { requests: { cpu } } })] })

export const namespaceScenarios: readonly Scenario<ClusterScenarioContext>[] = [
  {
    name: 'service-endpoints',
    async play(s) {
      const ports = [{ name: 'http', containerPort: 8080 }]
      await s.post(
        'services',
        service('web', { selector, ports: [{ name: 'http', port: 80, targetPort: 'http', appProtocol: 'http' }] })
      )
      await s.post('services', service('headless', { selector, clusterIP: 'None', publishNotReadyAddresses: true }))
      await s.compareState('without pods')
      await s.post(
        'pods',
        pod('ready', { containers: [container('v1', { ports })], hostname: 'one', subdomain: 'headless' })
      )
      await s.post('pods', pod('unready', { containers: [container('unready', { ports })] }))
      await s.runPodsAndCompare('with pods')
      await s.delete('pods/ready')
      await s.compareState('one pod is terminating')
      await s.delete('services/web')
      await s.runPodsAndCompare('deleted')
    }
  },
  {
    name: 'service-mirrored',
    async play(s) {
      await s.post('services', service('outside'))
      const subsets = [
        { addresses: [{ ip: '192.0.2.1' }], notReadyAddresses: [{ ip: '192.0.2.2' }], ports: [{ port: 80 }] }
      ]
      await s.post('endpoints', { metadata: { name: 'outside', labels: { a: 'b' }, annotations: { c: 'd' } }, subsets })
      await s.compareState('mirrored')
      await s.delete('endpoints/outside')
      await s.compareState('deleted')
    }
  },
  {
    name: 'budget',
    async play(s) {
      await s.post('poddisruptionbudgets', {
        metadata: { name: 'web' },
        spec: { selector: { matchLabels: selector }, maxUnavailable: 1 }
      })
      await s.compareState('without pods')
      await s.post('statefulsets', workload({ replicas: 2 }))
      await s.runPodsAndCompare('one disruption is allowed')
      await s.post('pods/web-1/eviction', eviction('web-1'))
      await s.compareState('one pod is evicted')
      await s.post('pods/web-0/eviction', eviction('web-0'))
      await s.runPodsAndCompare('the evicted pod is replaced')
    }
  },
  {
    name: 'budget-unmanaged',
    async play(s) {
      await s.post('pods', pod('alone'))
      await s.runPodsAndCompare('a pod without an owner')
      await s.post('poddisruptionbudgets', { metadata: { name: 'web' }, spec: { selector: {}, minAvailable: '50%' } })
      await s.compareState('the expected pod count is unknown')
    }
  },
  {
    name: 'quota',
    async play(s) {
      const hard = {
        pods: '2',
        'requests.cpu': '1',
        'count/configmaps': '5',
        'requests.storage': '1Gi',
        'services.nodeports': '1'
      }
      await s.post('resourcequotas', { metadata: { name: 'all' }, spec: { hard } })
      await s.compareState('counted')
      await s.post('pods', pod('silent'))
      await s.post('pods', pod('first', withCpuRequest('600m')))
      await s.post('pods', pod('second', withCpuRequest('600m')))
      await s.post('services', service('open', { type: 'NodePort' }))
      await s.post('persistentvolumeclaims', { metadata: { name: 'data' }, spec: claimSpec })
      await s.runPodsAndCompare('used')
      await s.delete('pods/first')
      await s.runPodsAndCompare("the deleted pod's quota is released")
    }
  },
  {
    name: 'scheduling',
    async play(s) {
      await s.post('pods', pod('large', withCpuRequest('100')))
      await s.post('pods', pod('gated', { schedulingGates: [{ name: 'example.com/wait' }] }))
      await s.post(
        'pods',
        pod('ephemeral', { volumes: [{ name: 'data', ephemeral: { volumeClaimTemplate: { spec: claimSpec } } }] })
      )
      await s.compareState('none is scheduled')
      await s.patch('pods/gated', { spec: { schedulingGates: null } })
      await s.compareState('the scheduling gate is removed')
    }
  },
  {
    name: 'preemption',
    async play(s) {
      const large = { ...withCpuRequest('40'), nodeSelector: { 'kubernetes.io/hostname': 'b' } }
      await s.post('priorityclasses', { metadata: { name: 'urgent' }, value: 1000 })
      await s.post('pods', pod('victim', large))
      await s.runPodsAndCompare('running')
      await s.post('pods', pod('urgent', { ...large, priorityClassName: 'urgent' }))
      await s.compareState('preempted')
      await s.runPodsAndCompare('the urgent pod replaces the victim')
    }
  },
  {
    name: 'garbage',
    async play(s) {
      for (const name of ['background', 'foreground', 'orphan', 'stays'])
        await s.post('configmaps', { metadata: { name } })
      for (const name of ['background', 'orphan'])
        await s.post('configmaps', ownedConfigMap(`of-${name}`, [`configmaps/${name}`]))
      await s.post('configmaps', ownedConfigMap('of-foreground', ['configmaps/foreground'], withFinalizer))
      await s.post('configmaps', ownedConfigMap('of-two', ['configmaps/background', 'configmaps/stays']))
      await s.compareState('owned')
      await s.delete('configmaps/background')
      await s.delete('configmaps/foreground', { propagationPolicy: 'Foreground' })
      await s.delete('configmaps/orphan', { propagationPolicy: 'Orphan' })
      await s.compareState('a finalizer blocks one dependent')
      await s.patch('configmaps/of-foreground', removeFinalizers)
      await s.compareState('collected')
    }
  },
  {
    name: 'accounts',
    async play(s) {
      const metadata = { name: 'token', annotations: { 'kubernetes.io/service-account.name': 'default' } }
      await s.post('secrets', { metadata, type: 'kubernetes.io/service-account-token' })
      await s.compareState('a token in a Secret')
      await s.delete('serviceaccounts/default')
      await s.delete('configmaps/kube-root-ca.crt')
      await s.compareState('the service account and root CA are recreated')
    }
  },
  {
    name: 'namespace-deletion',
    async play(s) {
      const namespacePath = `namespaces/${s.namespace}`
      await s.post('configmaps', { metadata: { name: 'held', ...withFinalizer } })
      await s.post('pods', pod('running'))
      await s.runPodsAndCompare('in use')
      await s.delete(namespacePath)
      await s.until(namespacePath, ({ status }) => status.conditions !== undefined)
      await s.compareState('pods are deleted first')
      await s.post('configmaps', { metadata: { name: 'late' } })
      await s.runPodsAndCompare('its pods are gone')
      await s.until('configmaps/held', ({ metadata }) => metadata.deletionTimestamp !== undefined)
      await s.compareState('a finalizer blocks the deletion')
      await s.patch('configmaps/held', removeFinalizers)
      await s.until(namespacePath, isGone)
    }
  }
]
