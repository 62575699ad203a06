// Scenarios for the warnings, validation errors and server-set fields of individual kinds.

import type { Scenario } from '../scenario-context.js'
import { claimSpec, container, jobSpec, pod, service, workload } from './sample-objects.js'

const named = (name: string, more: object = {}, metadata: object = {}) => ({ metadata: { name, ...metadata }, ...more })
const volumeSpec = { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' }, hostPath: { path: '/data' } }
const appArmor = 'container.apparmor.security.beta.kubernetes.io/c'
const avoidPods = 'scheduler.alpha.kubernetes.io/preferAvoidPods'

export const kindScenarios: readonly Scenario[] = [
  {
    name: 'addresses',
    async play(s) {
      for (const ip of ['192.0.2.01', '::ffff:192.0.2.1', '2001:DB8::1', '127.0.0.1', '169.254.0.1']) {
        const range = `${ip}/${ip.includes(':') ? 120 : 24}`
        const addressType = ip.startsWith('2001') ? 'IPv6' : 'IPv4'
        await s.post(
          'services?dryRun=All',
          service('a', { type: 'LoadBalancer', externalIPs: [ip], loadBalancerSourceRanges: [range] })
        )
        await s.post('endpoints?dryRun=All', named('a', { subsets: [{ addresses: [{ ip }], ports: [{ port: 80 }] }] }))
        await s.post('endpointslices?dryRun=All', named('a', { addressType, endpoints: [{ addresses: [ip] }] }))
        await s.post(
          'pods?dryRun=All',
          pod('a', { hostAliases: [{ ip, hostnames: ['a'] }], dnsConfig: { nameservers: [ip] } })
        )
        await s.post('nodes?dryRun=All', named('a', { spec: { podCIDR: range } }))
        await s.post(
          'networkpolicies?dryRun=All',
          named('a', { spec: { ingress: [{ from: [{ ipBlock: { cidr: range } }] }] } })
        )
      }
      const status = { loadBalancer: { ingress: [{ ip: '2001:DB8::1' }] } }
      await s.post('services', service('a', { type: 'LoadBalancer' }))
      await s.patch('services/a/status', { status })
      await s.post(
        'ingresses',
        named('a', { spec: { defaultBackend: { service: { name: 'a', port: { number: 80 } } } } })
      )
      await s.patch('ingresses/a/status', { status })
      await s.post('pods', pod('a'))
      await s.patch('pods/a/status', {
        status: { podIPs: [{ ip: '2001:DB8::1' }], hostIP: '2001:DB8::2', hostIPs: [{ ip: '2001:DB8::2' }] }
      })
    }
  },
  {
    name: 'pods',
    async play(s) {
      const dryRun = (spec: object, metadata: object = {}) => s.post('pods?dryRun=All', pod('a', spec, metadata))
      for (const profile of ['runtime/default', 'localhost/a', 'unconfined', 'other'])
        await dryRun({}, { annotations: { [appArmor]: profile } })
      await dryRun({ securityContext: { appArmorProfile: { type: 'RuntimeDefault' } } })
      await dryRun(
        { securityContext: { appArmorProfile: { type: 'Unconfined' } } },
        { annotations: { [appArmor]: 'unconfined' } }
      )
      await dryRun({ securityContext: { seLinuxChangePolicy: 'MountOption' } })
      await dryRun({ hostnameOverride: 'a', volumes: [{ name: 'a', image: { reference: 'a' } }] })
      await dryRun({
        nodeSelector: { 'beta.kubernetes.io/os': 'linux' },
        imagePullSecrets: [{}, {}],
        serviceAccount: 'default'
      })
      await dryRun({
        containers: [container('a', { env: [{ name: 'A' }, { name: 'A' }], resources: { limits: { memory: '100m' } } })]
      })
      await dryRun({ serviceAccountName: 'none' })
      await dryRun({ priorityClassName: 'none' })
      await s.post('pods?dryRun=All', pod('a.b'))
    }
  },
  {
    name: 'services',
    async play(s) {
      await s.post('services', service('a', { clusterIP: '10.96.0.77' }))
      await s.post('services', service('b', { clusterIP: '10.96.0.77' }))
      await s.post('services', service('b', { clusterIP: '192.0.2.1' }))
      await s.post('services', service('b', { ipFamilyPolicy: 'RequireDualStack' }))
      await s.get('ipaddresses/10.96.0.77')
      await s.patch('services/a', { spec: { type: 'LoadBalancer', externalTrafficPolicy: 'Local' } })
      await s.patch('services/a', { spec: { type: 'ClusterIP' } })
      await s.patch('services/a', { spec: { clusterIP: '10.96.0.78' } })
      await s.patch('services/a', {
        spec: { type: 'ExternalName', externalName: 'example.com', externalIPs: ['192.0.2.1'] }
      })
      await s.post(
        'services',
        service('b', { clusterIP: 'None', sessionAffinity: 'ClientIP', loadBalancerIP: '192.0.2.1' })
      )
      await s.post('endpoints', named('a'))
      await s.delete('services/a')
      await s.get('endpoints/a')
    }
  },
  {
    name: 'volumes',
    async play(s) {
      await s.post(
        'persistentvolumes',
        named('a', { spec: { ...volumeSpec, persistentVolumeReclaimPolicy: 'Recycle' } })
      )
      await s.patch('persistentvolumes/a/status', { status: { lastPhaseTransitionTime: '2001-01-01T00:00:00Z' } })
      await s.patch('persistentvolumes/a/status', { status: { lastPhaseTransitionTime: null } })
      await s.patch('persistentvolumes/a/status', { status: { phase: 'Available' } })
      await s.patch('persistentvolumes/a', { spec: { hostPath: { path: '/other' } } })
      await s.delete('persistentvolumes/a')
      await s.post(
        'persistentvolumeclaims',
        named('a', { spec: claimSpec }, { annotations: { 'volume.beta.kubernetes.io/storage-class': 'a' } })
      )
      await s.patch('persistentvolumeclaims/a', { spec: { accessModes: ['ReadWriteMany'] } })
      await s.patch('persistentvolumeclaims/a/status', { status: { allocatedResources: { cpu: '1' } } })
      await s.patch('persistentvolumeclaims/a/status', { status: { allocatedResources: { 'example.com/a': '1' } } })
      await s.patch('persistentvolumeclaims/a/status', { status: { allocatedResourceStatuses: { cpu: 'Other' } } })
      await s.delete('persistentvolumeclaims/a')
    }
  },
  {
    name: 'nodes',
    async play(s) {
      await s.post(
        'nodes',
        named('ready', { status: { conditions: [{ type: 'Ready', status: 'True' }], capacity: { cpu: '1' } } })
      )
      await s.post('nodes', named('bare'))
      await s.patch('nodes/bare', { spec: { podCIDR: '192.0.2.0/24', providerID: 'a' } })
      await s.patch('nodes/bare', { spec: { providerID: 'b' } })
      for (const text of [
        '{',
        '{"preferAvoidPods":[{}]}',
        '{"preferAvoidPods":[{"podSignature":{"podController":{"controller":false}}}]}'
      ]) {
        await s.patch('nodes/bare', { metadata: { annotations: { [avoidPods]: text } } })
      }
      await s.delete('nodes')
    }
  },
  {
    name: 'workloads',
    async play(s) {
      await s.post('deployments', {
        ...workload(),
        metadata: { name: 'a', annotations: { 'deprecated.deployment.rollback.to': 'x' } }
      })
      await s.post('deployments', {
        ...workload(),
        metadata: { name: 'b', annotations: { 'deprecated.deployment.rollback.to': '-1' } }
      })
      await s.post('daemonsets', workload())
      await s.patch('daemonsets/web', { spec: { template: { metadata: { labels: { a: 'b' } } } } })
      await s.post('statefulsets', workload({ volumeClaimTemplates: [named('data', { spec: claimSpec })] }))
      await s.patch('statefulsets/web', { spec: { serviceName: 'other' } })
      await s.post('jobs', named('a', { spec: jobSpec('v1') }))
      await s.patch('jobs/a', { spec: { completions: 2 } })
      await s.patch('jobs/a/status', { status: { conditions: [{ type: 'Complete', status: 'True' }] } })
      await s.delete('jobs/a')
      await s.post(
        'cronjobs',
        named('a', { spec: { schedule: 'TZ=UTC * * * * *', jobTemplate: { spec: jobSpec('v1') } } })
      )
    }
  },
  {
    name: 'versions',
    async play(s) {
      const autoscalers = (version: string) =>
        `/apis/autoscaling/${version}/namespaces/${s.namespace}/horizontalpodautoscalers`
      const metrics = [
        { type: 'Pods', pods: { metric: { name: 'a' }, target: { type: 'AverageValue', averageValue: '1' } } }
      ]
      const spec = { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' }, maxReplicas: 2 }
      await s.post(
        autoscalers('v2'),
        named('a', { spec: { ...spec, metrics, behavior: { scaleUp: { stabilizationWindowSeconds: 1 } } } })
      )
      await s.patch(`${autoscalers('v1')}/a`, { spec: { maxReplicas: 3 } })
      await s.get(`${autoscalers('v2')}/a`)
      await s.post(
        'events',
        named('a', { involvedObject: { namespace: s.namespace, name: 'a' }, reason: 'Why', message: 'text', count: 1 })
      )
      await s.get(`/apis/events.k8s.io/v1/namespaces/${s.namespace}/events/a`)
    }
  },
  {
    name: 'limits',
    async play(s) {
      const withCpuLimit = (cpu: string) => ({ containers: [container('v1', { resources: { limits: { cpu } } })] })
      await s.post('limitranges', named('a', { spec: { limits: [{ type: 'Container', max: { cpu: '1' } }] } }))
      await s.post('resourcequotas', named('a', { spec: { hard: { pods: '1' } } }))
      await s.post('pods', pod('large', withCpuLimit('2')))
      await s.patch('resourcequotas/a/status', { status: { hard: { pods: '1' }, used: { pods: '0' } } })
      await s.until('resourcequotas?resourceVersion=0', ({ items }) => items[0]?.status.used !== undefined)
      await s.post('pods', pod('first'))
      await s.post('pods', pod('second'))
      await s.get('resourcequotas/a')
      await s.delete('pods/first')
      await s.get('resourcequotas/a')
      const labels = {
        'pod-security.kubernetes.io/enforce': 'baseline',
        'pod-security.kubernetes.io/warn': 'restricted'
      }
      await s.patch(`namespaces/${s.namespace}`, { metadata: { labels } })
      await s.until(
        `namespaces/${s.namespace}?resourceVersion=0`,
        ({ metadata }) => Object.keys(metadata.labels).length > 1
      )
      await s.post('pods', pod('privileged', { hostPID: true }))
      await s.post('deployments', workload())
    }
  }
]
