// Scenarios for endpoints, disruption budgets, quotas, scheduling, garbage collection and namespace deletion.

import type { ClusterStage } from '../cluster-stage.js'
import type { Story } from '../stage.js'
import { claimSpec, container, eviction, isGone, owned, pod, service, workload } from './samples.js'

const selector = { app: 'web' }
const held = { finalizers: ['example.com/hold'] }
const released = { metadata: { finalizers: null } }
const asking = (cpu: string) => ({ containers: [container('v1', { resources: { requests: { cpu } } })] })

export const namespaceStories: readonly Story<ClusterStage>[] = [
  {
    name: 'service-endpoints',
    async play(s) {
      const ports = [{ name: 'http', containerPort: 8080 }]
      await s.post('services', service('web', { selector, ports: [{ name: 'http', port: 80, targetPort: 'http', appProtocol: 'http' }] }))
      await s.post('services', service('headless', { selector, clusterIP: 'None', publishNotReadyAddresses: true }))
      await s.look('without pods')
      await s.post('pods', pod('ready', { containers: [container('v1', { ports })], hostname: 'one', subdomain: 'headless' }))
      await s.post('pods', pod('unready', { containers: [container('unready', { ports })] }))
      await s.run('with pods')
      await s.delete('pods/ready')
      await s.look('one pod is terminating')
      await s.delete('services/web')
      await s.run('deleted')
    }
  },
  {
    name: 'service-mirrored',
    async play(s) {
      await s.post('services', service('outside'))
      const subsets = [{ addresses: [{ ip: '192.0.2.1' }], notReadyAddresses: [{ ip: '192.0.2.2' }], ports: [{ port: 80 }] }]
      await s.post('endpoints', { metadata: { name: 'outside', labels: { a: 'b' }, annotations: { c: 'd' } }, subsets })
      await s.look('mirrored')
      await s.delete('endpoints/outside')
      await s.look('deleted')
    }
  },
  {
    name: 'budget',
    async play(s) {
      await s.post('poddisruptionbudgets', { metadata: { name: 'web' }, spec: { selector: { matchLabels: selector }, maxUnavailable: 1 } })
      await s.look('without pods')
      await s.post('statefulsets', workload({ replicas: 2 }))
      await s.run('one disruption is allowed')
      await s.post('pods/web-1/eviction', eviction('web-1'))
      await s.look('one pod is evicted')
      await s.post('pods/web-0/eviction', eviction('web-0'))
      await s.run('the evicted pod is replaced')
    }
  },
  {
    name: 'budget-unmanaged',
    async play(s) {
      await s.post('pods', pod('alone'))
      await s.run('a pod without an owner')
      await s.post('poddisruptionbudgets', { metadata: { name: 'web' }, spec: { selector: {}, minAvailable: '50%' } })
      await s.look('the expected pod count is unknown')
    }
  },
  {
    name: 'quota',
    async play(s) {
      const hard = { pods: '2', 'requests.cpu': '1', 'count/configmaps': '5', 'requests.storage': '1Gi', 'services.nodeports': '1' }
      await s.post('resourcequotas', { metadata: { name: 'all' }, spec: { hard } })
      await s.look('counted')
      await s.post('pods', pod('silent'))
      await s.post('pods', pod('first', asking('600m')))
      await s.post('pods', pod('second', asking('600m')))
      await s.post('services', service('open', { type: 'NodePort' }))
      await s.post('persistentvolumeclaims', { metadata: { name: 'data' }, spec: claimSpec })
      await s.run('used')
      await s.delete('pods/first')
      await s.run("the deleted pod's quota is released")
    }
  },
  {
    name: 'scheduling',
    async play(s) {
      await s.post('pods', pod('large', asking('100')))
      await s.post('pods', pod('gated', { schedulingGates: [{ name: 'example.com/wait' }] }))
      await s.post('pods', pod('ephemeral', { volumes: [{ name: 'data', ephemeral: { volumeClaimTemplate: { spec: claimSpec } } }] }))
      await s.look('none is scheduled')
      await s.patch('pods/gated', { spec: { schedulingGates: null } })
      await s.look('the scheduling gate is removed')
    }
  },
  {
    name: 'preemption',
    async play(s) {
      const large = { ...asking('40'), nodeSelector: { 'kubernetes.io/hostname': 'b' } }
      await s.post('priorityclasses', { metadata: { name: 'urgent' }, value: 1000 })
      await s.post('pods', pod('victim', large))
      await s.run('running')
      await s.post('pods', pod('urgent', { ...large, priorityClassName: 'urgent' }))
      await s.look('preempted')
      await s.run('the urgent pod replaces the victim')
    }
  },
  {
    name: 'garbage',
    async play(s) {
      for (const name of ['background', 'foreground', 'orphan', 'stays']) await s.post('configmaps', { metadata: { name } })
      for (const name of ['background', 'orphan']) await s.post('configmaps', owned(`of-${name}`, [`configmaps/${name}`]))
      await s.post('configmaps', owned('of-foreground', ['configmaps/foreground'], held))
      await s.post('configmaps', owned('of-two', ['configmaps/background', 'configmaps/stays']))
      await s.look('owned')
      await s.delete('configmaps/background')
      await s.delete('configmaps/foreground', { propagationPolicy: 'Foreground' })
      await s.delete('configmaps/orphan', { propagationPolicy: 'Orphan' })
      await s.look('a finalizer blocks one dependent')
      await s.patch('configmaps/of-foreground', released)
      await s.look('collected')
    }
  },
  {
    name: 'accounts',
    async play(s) {
      const metadata = { name: 'token', annotations: { 'kubernetes.io/service-account.name': 'default' } }
      await s.post('secrets', { metadata, type: 'kubernetes.io/service-account-token' })
      await s.look('a token in a Secret')
      await s.delete('serviceaccounts/default')
      await s.delete('configmaps/kube-root-ca.crt')
      await s.look('the service account and root CA are recreated')
    }
  },
  {
    name: 'namespace-deletion',
    async play(s) {
      const own = `namespaces/${s.namespace}`
      await s.post('configmaps', { metadata: { name: 'held', ...held } })
      await s.post('pods', pod('running'))
      await s.run('in use')
      await s.delete(own)
      await s.until(own, ({ status }) => status.conditions !== undefined)
      await s.look('pods are deleted first')
      await s.post('configmaps', { metadata: { name: 'late' } })
      await s.run('its pods are gone')
      await s.until('configmaps/held', ({ metadata }) => metadata.deletionTimestamp !== undefined)
      await s.look('a finalizer blocks the deletion')
      await s.patch('configmaps/held', released)
      await s.until(own, isGone)
    }
  }
]
