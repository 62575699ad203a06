// Tests what `kabuki why` says about the pods that workload controllers create and delete.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { apps, batch, templateOf, WorkloadCluster } from './workload-cluster.js'

const newTemplate = { spec: { template: { metadata: { annotations: { version: '2' } } } } }

t.test('each pod of a Deployment leads to the one request that made it necessary', async t => {
  const cluster = new WorkloadCluster()
  const web = `${apps}/deployments/web`
  cluster.create('deployments', 'web', { replicas: 2, revisionHistoryLimit: 0 })
  const [first, second] = cluster.pods('web')
  t.strictSame(cluster.steps(`pod/${first}`), [
    'You created Deployment web.',
    'deployment-controller created ReplicaSet web-*, because Deployment web had no ReplicaSet for its pod template.',
    'replicaset-controller created the pod, because ReplicaSet web-* had 0 pods and wanted 2.',
    'scheduler assigned the pod to NODE.'
  ])
  cluster.patch(web, { spec: { replicas: 3 } })
  t.strictSame(cluster.steps(`pod/${cluster.pods('web').at(-1)}`), [
    'You scaled Deployment web from 2 to 3.',
    'deployment-controller scaled ReplicaSet web-* from 2 to 3, because Deployment web wanted 3 replicas.',
    'replicaset-controller created the pod, because ReplicaSet web-* had 2 pods and wanted 3.',
    'scheduler assigned the pod to NODE.'
  ])
  cluster.delete(`${inDefault}/pods/${first}`)
  t.strictSame(cluster.steps(`pod/${cluster.pods('web').at(-1)}`), [
    'You deleted pod web-*-*.',
    'replicaset-controller created the pod, because ReplicaSet web-* had 2 pods and wanted 3.',
    'scheduler assigned the pod to NODE.'
  ])
  cluster.patch(`${inDefault}/pods/${second}`, { metadata: { labels: { app: 'debug' } } })
  t.strictSame(cluster.steps(`pod/${cluster.pods('web').at(-1)}`), [
    'You changed the labels of pod web-*-*.',
    'replicaset-controller created the pod, because ReplicaSet web-* had 2 pods and wanted 3.',
    'scheduler assigned the pod to NODE.'
  ])
  const before = cluster.pods('web')
  cluster.patch(web, { spec: { replicas: 1 } })
  const [kept] = cluster.pods('web')
  t.strictSame(cluster.steps(`pod/${before.find(name => name !== kept)}`), [
    'You scaled Deployment web from 3 to 1.',
    'deployment-controller scaled ReplicaSet web-* from 3 to 1, because Deployment web wanted 1 replica.',
    'replicaset-controller deleted the pod, because ReplicaSet web-* had 3 pods and wanted 1.'
  ])
  const replicaSet = kept.slice(0, kept.lastIndexOf('-'))
  cluster.patch(`${apps}/replicasets/${replicaSet}`, { spec: { replicas: 0 } })
  t.strictSame(cluster.steps(`rs/${replicaSet}`), [
    'You scaled the ReplicaSet from 1 to 0.',
    'deployment-controller scaled the ReplicaSet from 0 to 1, because Deployment web wanted 1 replica.'
  ])
  const [old] = cluster.pods('web')
  cluster.patch(web, newTemplate, 8)
  t.strictSame(cluster.steps(`pod/${old}`), [
    'You changed spec.template.metadata.annotations.version of Deployment web.',
    'deployment-controller scaled ReplicaSet web-* from 1 to 0, because Deployment web was replacing it in a rolling update (maxUnavailable 0).',
    'replicaset-controller deleted the pod, because ReplicaSet web-* had 1 pod and wanted 0.'
  ])
  t.strictSame(cluster.steps(`rs/${replicaSet}`), [
    'You changed spec.template.metadata.annotations.version of Deployment web.',
    'deployment-controller deleted the ReplicaSet, because Deployment web had 1 old ReplicaSet and a revisionHistoryLimit of 0.'
  ])
  const [current] = cluster.pods('web')
  cluster.delete(`${apps}/replicasets/${current.slice(0, current.lastIndexOf('-'))}`)
  t.strictSame(cluster.steps(`pod/${cluster.pods('web')[0]}`), [
    'You deleted ReplicaSet web-*.',
    'deployment-controller created ReplicaSet web-*, because Deployment web had no ReplicaSet for its pod template.',
    'replicaset-controller created the pod, because ReplicaSet web-* had 0 pods and wanted 1.',
    'scheduler assigned the pod to NODE.'
  ])
})

t.test('two pods that are deleted at once each cause one replacement', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('replicasets', 'web', { replicas: 2 })
  const deleted = cluster.pods('web')
  cluster.delete(`${inDefault}/pods`)
  const originsOf = name => cluster.why(`pod/${name}`).steps.filter(({ causes }) => causes.length === 0)
  const origins = cluster.pods('web').map(name => originsOf(name).map(({ object }) => object))
  t.strictSame(origins.sort(), deleted.map(name => [`Pod/default/${name}`]).sort())
})

t.test('the replacement of an evicted pod leads to the fault on its node, and to no other', async t => {
  const cluster = new WorkloadCluster({ nodes: 3 })
  const tolerations = [
    { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 1 }
  ]
  cluster.create('replicasets', 'web', { template: templateOf('web', {}, { tolerations }) })
  const [old] = cluster.pods('web')
  const { nodeName } = cluster.get(`${inDefault}/pods/${old}`).spec
  cluster.inject('kill', nodeName === 'worker-1' ? 'worker-2' : 'worker-1', { stayDown: true })
  cluster.inject('kill', nodeName, { stayDown: true })
  cluster.until('the pod is replaced', () => cluster.pods('web').some(name => name !== old))
  cluster.wait(3)
  const { steps } = cluster.why(`pod/${cluster.pods('web')[0]}`)
  t.match(
    steps.filter(({ causes }) => causes.length === 0),
    [{ type: 'fault', text: new RegExp(nodeName) }]
  )
  t.equal(steps.filter(({ causes, gap }) => causes.length === 0 || gap !== undefined).length, 1)
})

t.test('a ReplicaSet that adopts a pod names the adoption as the cause of its surplus', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('replicasets', 'web')
  const { metadata, spec } = templateOf('web')
  cluster.request('POST', `${inDefault}/pods`, { metadata: { ...metadata, name: 'stray' }, spec })
  cluster.wait(3)
  t.strictSame(cluster.steps('pod/stray'), [
    'You created the pod.',
    'replicaset-controller gave the pod the owner ReplicaSet web, because it had no controller and its labels matched.',
    'replicaset-controller deleted the pod, because ReplicaSet web had 2 pods and wanted 1.'
  ])
})

t.test('the strategy Recreate is the reason for scaling down', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web', { strategy: { type: 'Recreate' } })
  const [old] = cluster.pods('web')
  cluster.patch(`${apps}/deployments/web`, newTemplate, 8)
  t.strictSame(cluster.steps(`pod/${old}`), [
    'You changed spec.template.metadata.annotations.version of Deployment web.',
    'deployment-controller scaled ReplicaSet web-* from 1 to 0, because Deployment web had a new pod template and the strategy Recreate.',
    'replicaset-controller deleted the pod, because ReplicaSet web-* had 1 pod and wanted 0.'
  ])
  t.strictSame(cluster.steps(`pod/${cluster.pods('web')[0]}`), [
    'You changed spec.template.metadata.annotations.version of Deployment web.',
    'deployment-controller created ReplicaSet web-*, because Deployment web had no ReplicaSet for its pod template.',
    'replicaset-controller created the pod, because ReplicaSet web-* had 0 pods and wanted 1.',
    'scheduler assigned the pod to NODE.'
  ])
})

t.test('a StatefulSet explains new replicas, replacements, updates and the loss of a claim', async t => {
  const cluster = new WorkloadCluster()
  const db = `${apps}/statefulsets/db`
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  }
  cluster.create('statefulsets', 'db', {
    volumeClaimTemplates: [claim],
    persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' }
  })
  cluster.patch(db, { spec: { replicas: 2 } }, 10)
  t.strictSame(cluster.steps('pod/db-1'), [
    'You scaled StatefulSet db from 1 to 2.',
    'statefulset-controller created the pod, because StatefulSet db wanted 2 replicas.',
    'scheduler assigned the pod to NODE.'
  ])
  cluster.patch(db, newTemplate, 15)
  t.strictSame(cluster.steps('pod/db-0'), [
    'You changed spec.template.metadata.annotations.version of StatefulSet db.',
    'statefulset-controller deleted the pod, because it had an old pod template of StatefulSet db.',
    'statefulset-controller created the pod, because the previous pod with this name was gone.',
    'scheduler assigned the pod to NODE.'
  ])
  const volume = cluster.get(`${inDefault}/persistentvolumeclaims/data-db-1`).spec.volumeName
  cluster.patch(db, { spec: { replicas: 1 } }, 10)
  t.strictSame(cluster.steps(`pv/${volume}`), [
    'You scaled StatefulSet db from 2 to 1.',
    'statefulset-controller deleted pod db-1, because StatefulSet db wanted 1 replica.',
    'garbage-collector deleted PersistentVolumeClaim data-db-1, because its owner pod db-1 was gone.',
    'storage-protection-controller removed the last finalizer, and with it PersistentVolumeClaim data-db-1, because no pod used it.',
    'persistent-volume-binder marked the PersistentVolume Released, because PersistentVolumeClaim data-db-1 was gone.',
    'local-path-provisioner deleted the PersistentVolume, because it was Released, and its reclaim policy was Delete.',
    'storage-protection-controller removed the last finalizer, and with it the PersistentVolume.'
  ])
})

t.test('a DaemonSet explains its pods by the labels of nodes and by its template', async t => {
  const cluster = new WorkloadCluster()
  const node = '/api/v1/nodes/worker-1'
  cluster.create('daemonsets', 'agent', { template: templateOf('agent', {}, { nodeSelector: { agent: 'yes' } }) })
  cluster.patch(node, { metadata: { labels: { agent: 'yes' } } })
  t.strictSame(cluster.steps(`pod/${cluster.pods('agent')[0]}`), [
    'You changed the labels of worker-1.',
    'daemonset-controller created the pod, because DaemonSet agent had no pod on worker-1.',
    'scheduler assigned the pod to NODE.'
  ])
  cluster.patch(`${apps}/daemonsets/agent`, newTemplate, 8)
  const [pod] = cluster.pods('agent')
  t.strictSame(cluster.steps(`pod/${pod}`), [
    'You changed spec.template.metadata.annotations.version of DaemonSet agent.',
    'daemonset-controller deleted pod agent-*, because it had an old pod template of DaemonSet agent.',
    'daemonset-controller created the pod, because DaemonSet agent had no pod on worker-1.',
    'scheduler assigned the pod to NODE.'
  ])
  cluster.patch(node, { metadata: { labels: { agent: null } } })
  t.strictSame(cluster.steps(`pod/${pod}`), [
    'You changed the labels of worker-1.',
    'daemonset-controller deleted the pod, because DaemonSet agent no longer selected worker-1.'
  ])
})

const jobSpecOf = (name, annotations, spec = {}) => ({
  template: templateOf(name, annotations, { restartPolicy: 'Never' }),
  ...spec
})
const endless = { 'kabuki.dev/run-seconds': 'never' }

t.test('a Job explains its deadline, its back-off limit, its suspension and its removal', async t => {
  const cluster = new WorkloadCluster()
  const create = (name, annotations, spec) =>
    cluster.request('POST', `${batch}/jobs`, { metadata: { name }, spec: jobSpecOf(name, annotations, spec) })
  create('late', endless, { activeDeadlineSeconds: 10 })
  create('failing', { 'kabuki.dev/exit-code': '1', 'kabuki.dev/run-seconds': '1' }, { backoffLimit: 1 })
  create('brief', { 'kabuki.dev/run-seconds': '1' }, { ttlSecondsAfterFinished: 5 })
  create('wide', endless, { parallelism: 2 })
  cluster.wait(6)
  t.strictSame(cluster.waits('job/failing'), [
    'job-controller creates the next pod of the Job only after a back-off, because of 1 failed pod.'
  ])
  const [late] = cluster.pods('late')
  const wide = cluster.pods('wide')
  cluster.patch(`${batch}/jobs/wide`, { spec: { parallelism: 1 } })
  const [kept] = cluster.pods('wide')
  t.strictSame(cluster.steps(`pod/${wide.find(name => name !== kept)}`), [
    'You set the parallelism of Job wide to 1.',
    'job-controller deleted the pod, because Job wide had 2 active pods and wanted 1.'
  ])
  cluster.patch(`${batch}/jobs/wide`, { spec: { suspend: true } }, 15)
  t.strictSame(cluster.steps(`pod/${kept}`), [
    'You suspended Job wide.',
    'job-controller deleted the pod, because Job wide was suspended.'
  ])
  t.strictSame(cluster.waits('job/wide'), ['job-controller runs no pods for the Job, because it is suspended.'])
  t.strictSame(cluster.steps(`pod/${late}`), [
    'You created Job late.',
    'job-controller deleted the pod, because Job late had been active for longer than its deadline of 10 s.'
  ])
  t.strictSame(cluster.steps('job/failing'), [
    'You created the Job.',
    'job-controller marked the Job Failed, because Job failing had 2 failed pods and a backoffLimit of 1.'
  ])
  t.strictSame(cluster.waits('job/failing'), [])
  t.strictSame(cluster.steps('job/brief'), [
    'job-controller marked the Job Complete, because 1 pod had succeeded.',
    'ttl-after-finished-controller deleted the Job, because it had finished, and its ttlSecondsAfterFinished of 5 had passed.',
    'garbage-collector deleted pod brief-*, because its owner Job brief was being deleted in the foreground.',
    'garbage-collector removed the last finalizer, and with it the Job, because no dependent was left.'
  ])
})

t.test('a CronJob explains its runs, and the Jobs that it deletes or does not start', async t => {
  const cluster = new WorkloadCluster()
  const create = (name, annotations, spec) => {
    const jobTemplate = { spec: jobSpecOf(name, annotations) }
    cluster.request('POST', `${batch}/cronjobs`, {
      metadata: { name },
      spec: { schedule: '* * * * *', jobTemplate, ...spec }
    })
  }
  const jobOf = name =>
    cluster.get(`${batch}/jobs`).items.find(({ metadata }) => metadata.name.startsWith(name))?.metadata.name
  const stepsOf = job => cluster.steps(`job/${job}`).map(text => text.replace(/\d\d:\d\d:00/, 'TIME'))
  create('replace', endless, { concurrencyPolicy: 'Replace' })
  create('forbid', endless, { concurrencyPolicy: 'Forbid' })
  create('tidy', {}, { successfulJobsHistoryLimit: 0 })
  cluster.until('the first run starts', () => jobOf('replace') && jobOf('tidy'))
  const replaced = jobOf('replace')
  const tidied = jobOf('tidy')
  cluster.wait(65)
  t.strictSame(stepsOf(replaced), [
    'You created CronJob replace.',
    'cronjob-controller deleted the Job, because CronJob replace was due at TIME, and its concurrencyPolicy was Replace.'
  ])
  t.strictSame(stepsOf(tidied), [
    'job-controller marked the Job Complete, because 1 pod had succeeded.',
    'cronjob-controller deleted the Job, because CronJob tidy had 1 completed Job and a successfulJobsHistoryLimit of 0.'
  ])
  t.strictSame(cluster.waits('cronjob/forbid'), [
    'cronjob-controller starts no Job for the CronJob while Job forbid-* runs, because the concurrencyPolicy is Forbid.',
    'job-controller waits for the pods of Job forbid-* to finish.'
  ])
  cluster.patch(`${batch}/cronjobs/forbid`, { spec: { suspend: true } })
  t.strictSame(cluster.waits('cronjob/forbid'), [
    'cronjob-controller starts no Jobs for the CronJob, because it is suspended.'
  ])
})

t.test('an annotation is not a change of the spec, although it raises the generation of a Deployment', async t => {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web')
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 3 } })
  cluster.patch(`${apps}/deployments/web`, { metadata: { annotations: { note: 'hello' } } })
  t.strictSame(cluster.steps('deployment/web'), ['You scaled the Deployment from 1 to 3.'])
  cluster.patch(`${apps}/deployments/web`, { metadata: { annotations: { note: 'bye' } }, spec: { minReadySeconds: 1 } })
  t.strictSame(cluster.steps('deployment/web'), ['You changed spec.minReadySeconds of the Deployment.'])
})

t.test('an autoscaler that scales against its metric names its stabilization window', async t => {
  const cluster = new WorkloadCluster()
  const containers = [{ name: 'main', image: 'nginx', resources: { requests: { cpu: '100m' } } }]
  const template = templateOf('web', { 'kabuki.dev/cpu-usage': '5m' }, { containers })
  cluster.create('deployments', 'web', { replicas: 4, template })
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }
  cluster.request('POST', '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers', {
    metadata: { name: 'web' },
    spec: { scaleTargetRef, maxReplicas: 6, targetCPUUtilizationPercentage: 50 }
  })
  // The scaling falls between two of the autoscaler's checks, so that the next one finds two pods.
  cluster.wait(65)
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 2 } }, 30)
  t.equal(
    cluster.steps('deployment/web').at(-1),
    'horizontal-pod-autoscaler scaled the Deployment from 2 to 4, because its stabilization window had an earlier recommendation of 4 replicas, although cpu was at 5% with a target of 50%, which asked for 1 replica.'
  )
})

t.test('an autoscaler gives its metric, its limit and its lack of metrics', async t => {
  const cluster = new WorkloadCluster()
  const containers = [{ name: 'main', image: 'nginx', resources: { requests: { cpu: '100m' } } }]
  cluster.create('deployments', 'web', {
    template: templateOf('web', { 'kabuki.dev/cpu-usage': '200m' }, { containers })
  })
  cluster.create('deployments', 'bare')
  for (const name of ['web', 'bare']) {
    const spec = {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
      maxReplicas: 2,
      targetCPUUtilizationPercentage: 50
    }
    cluster.request('POST', '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers', {
      metadata: { name },
      spec
    })
  }
  cluster.until('web is scaled', () => cluster.pods('web').length === 2)
  cluster.wait(3)
  t.strictSame(cluster.steps('deployment/web'), [
    'You created HorizontalPodAutoscaler web.',
    'horizontal-pod-autoscaler scaled the Deployment from 1 to 2, because cpu was at 200% with a target of 50%, which asked for 4 replicas, but its maxReplicas was 2.'
  ])
  t.strictSame(cluster.steps('hpa/web'), [
    'You created the HorizontalPodAutoscaler.',
    'horizontal-pod-autoscaler scaled Deployment web from 1 to 2, because cpu was at 200% with a target of 50%, which asked for 4 replicas, but its maxReplicas was 2.'
  ])
  t.strictSame(cluster.waits('hpa/web'), [
    'horizontal-pod-autoscaler keeps Deployment web at its maxReplicas, although the metrics ask for more.'
  ])
  t.match(cluster.waits('hpa/bare'), [
    /^horizontal-pod-autoscaler does not scale Deployment bare: it is unable .* missing request for cpu/
  ])
})
