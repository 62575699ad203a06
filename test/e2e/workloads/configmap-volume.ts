import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const configMap = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'settings' },
  data: { greeting: 'hello from a file' }
}

const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'reader' },
  spec: {
    restartPolicy: 'Never',
    volumes: [{ name: 'settings', configMap: { name: 'settings' } }],
    containers: [
      {
        name: 'reader',
        image: 'busybox',
        command: ['cat', '/etc/settings/greeting'],
        volumeMounts: [{ name: 'settings', mountPath: '/etc/settings' }]
      }
    ]
  }
}

export const configMapVolume: WorkloadScenario = {
  name: 'configmap-volume',
  title: 'a pod reads a ConfigMap from a volume',
  async run(t, { kubectl, apply }) {
    await apply(configMap, pod)
    await kubectl('wait', 'pod/reader', '--for=jsonpath={.status.phase}=Succeeded')
    t.equal(await until('the pod has written its log', () => kubectl('logs', 'reader')), 'hello from a file')
  }
}
