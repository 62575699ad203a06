// These rows catch pods and workloads at each moment of their lives. The starts of pods are spread out, and end well
// before the fault, because upstream starts them slowly.

import {
  budget,
  configMap,
  mountsConfigMap,
  newTemplate,
  secret,
  service,
  sleepsBefore,
  usesSecret,
  victim
} from './objects.js'
import { create, nodeRow, patch, type Row, remove } from './row.js'

const crashes = { runS: 70, exitCode: 1 }
const stopsSlowly = { container: sleepsBefore('preStop', 30), spec: { terminationGracePeriodSeconds: 45 } }
const volume = { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], storageClassName: 'manual' }

export const lifecycleRows: readonly Row[] = [
  { name: nodeRow, steps: () => [] },
  { name: 'running', steps: build => [create('before', 'pods', build.pod())] },
  { name: 'short-toleration', steps: build => [create('before', 'pods', build.pod({ isMovable: true }))] },
  { name: 'unscheduled', steps: build => [create(3, 'pods', build.pod())] },
  { name: 'bound', steps: build => [create(6, 'pods', build.pod({ spec: { nodeName: victim } }))] },
  {
    name: 'post-start',
    steps: build => [
      create(
        -22,
        'pods',
        build.pod({ container: sleepsBefore('postStart', 45), spec: { terminationGracePeriodSeconds: 45 } })
      )
    ]
  },
  {
    name: 'init-container',
    needsPrograms: true,
    steps: build => [
      create(-24, 'pods', build.pod({ spec: { initContainers: [build.container('init', { runS: 55 })] } }))
    ]
  },
  {
    name: 'sidecar',
    steps(build) {
      const initContainers = [{ ...build.container('sidecar'), restartPolicy: 'Always' }]
      return [create(-48, 'pods', build.pod({ runS: 75, spec: { restartPolicy: 'Never', initContainers } }))]
    }
  },
  { name: 'crash', steps: build => [create(-46, 'pods', build.pod(crashes))] },
  {
    name: 'crash-with-secret',
    steps: build => [create('before', 'secrets', secret), create(-44, 'pods', build.pod({ ...crashes, ...usesSecret }))]
  },
  {
    name: 'crash-with-volume',
    steps: build => [
      create('before', 'configmaps', configMap),
      create(-42, 'pods', build.pod({ ...crashes, ...mountsConfigMap }))
    ]
  },
  { name: 'failing-readiness', steps: build => [create(-40, 'pods', build.pod({ failingProbe: 'readiness' }))] },
  {
    name: 'failing-liveness',
    steps: build => [create(-38, 'pods', build.pod({ failingProbe: 'liveness', probe: { initialDelaySeconds: 60 } }))]
  },
  {
    name: 'failing-startup',
    steps: build => [create(-36, 'pods', build.pod({ failingProbe: 'startup', probe: { failureThreshold: 14 } }))]
  },
  {
    name: 'completing',
    steps: build => [create(-34, 'pods', build.pod({ runS: 65, spec: { restartPolicy: 'Never' } }))]
  },
  { name: 'pod-deadline', steps: build => [create(-32, 'pods', build.pod({ spec: { activeDeadlineSeconds: 62 } }))] },
  {
    name: 'awaits-secret',
    steps: build => [create(-20, 'pods', build.pod(usesSecret)), create(20, 'secrets', secret)]
  },
  {
    name: 'awaits-volume',
    steps: build => [create(-18, 'pods', build.pod(mountsConfigMap)), create(24, 'configmaps', configMap)]
  },
  { name: 'terminating', steps: build => [create('before', 'pods', build.pod(stopsSlowly)), remove(-7, 'pods/app')] },
  { name: 'deleted', steps: build => [create('before', 'pods', build.pod()), remove(11, 'pods/app')] },
  {
    name: 'force-deleted',
    steps: build => [create('before', 'pods', build.pod()), remove(12, 'pods/app', { gracePeriodSeconds: 0 })]
  },
  {
    name: 'finalizer',
    steps: build => [
      create('before', 'pods', build.pod(stopsSlowly, { finalizers: ['example.com/hold'] })),
      remove(-7, 'pods/app'),
      patch(40, 'pods/app', { metadata: { finalizers: null } })
    ]
  },
  { name: 'job', steps: build => [create(-30, 'jobs', build.job({ completions: 2 }, { runS: 58 }))] },
  {
    name: 'failing-job',
    steps: build => [create(-28, 'jobs', build.job({ backoffLimit: 1 }, { runS: 55, exitCode: 1 }))]
  },
  { name: 'job-deadline', steps: build => [create(-26, 'jobs', build.job({ activeDeadlineSeconds: 58 }, {}))] },
  {
    name: 'service',
    steps: build => [
      create('before', 'services', service),
      create('before', 'deployments', build.workload({}, { isMovable: true }))
    ]
  },
  {
    name: 'scale-up',
    steps: build => [
      create('before', 'deployments', build.workload({ replicas: 0 })),
      patch(9, 'deployments/app', { spec: { replicas: 1 } })
    ]
  },
  {
    name: 'rollout',
    steps: build => [
      create('before', 'deployments', build.workload()),
      patch(-16, 'deployments/app', { spec: { ...newTemplate.spec, minReadySeconds: 45 } })
    ]
  },
  {
    name: 'recreate',
    steps: build => [
      create('before', 'deployments', build.workload({ strategy: { type: 'Recreate' } }, stopsSlowly)),
      patch(-10, 'deployments/app', newTemplate)
    ]
  },
  { name: 'stateful-set', steps: build => [create('before', 'statefulsets', build.workload({}, { isMovable: true }))] },
  {
    name: 'stateful-update',
    steps: build => [
      create('before', 'statefulsets', build.workload({}, stopsSlowly)),
      patch(-6, 'statefulsets/app', newTemplate)
    ]
  },
  {
    name: 'daemon-update',
    steps: build => [
      create('before', 'daemonsets', build.workload({}, { container: sleepsBefore('preStop', 28) })),
      patch(-9, 'daemonsets/app', newTemplate)
    ]
  },
  {
    name: 'drain',
    steps: build => [
      create('before', 'poddisruptionbudgets', budget),
      create('before', 'deployments', build.workload({ replicas: 2 })),
      { atS: 18, evict: true },
      { atS: 35, evict: true }
    ]
  },
  {
    name: 'namespace-deletion',
    steps: build => [
      create('before', 'pods', build.pod({ container: sleepsBefore('preStop', 25) })),
      remove(-12, 'namespace')
    ]
  },
  {
    name: 'foreground-deletion',
    steps: build => [
      create('before', 'deployments', build.workload({}, stopsSlowly)),
      remove(-8, 'deployments/app', { propagationPolicy: 'Foreground' })
    ]
  },
  {
    name: 'claim',
    steps: () => [
      create('before', 'persistentvolumes', {
        metadata: { name: 'app' },
        spec: { ...volume, hostPath: { path: '/tmp' } }
      }),
      create(7, 'persistentvolumeclaims', {
        metadata: { name: 'app' },
        spec: { accessModes: volume.accessModes, storageClassName: 'manual', resources: { requests: volume.capacity } }
      })
    ]
  }
]
