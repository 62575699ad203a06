import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'growing' },
  spec: {
    securityContext: { runAsUser: 1000, fsGroup: 2000 },
    volumes: [{ name: 'scratch', emptyDir: {} }],
    containers: [
      {
        name: 'app',
        image: 'busybox',
        command: ['sh', '-c', 'touch /scratch/mine; stat -c "%u %g" /scratch/mine; touch /etc/other || sleep infinity'],
        resources: { requests: { cpu: '100m' } },
        volumeMounts: [{ name: 'scratch', mountPath: '/scratch' }]
      }
    ]
  }
}

export const podResize: WorkloadScenario = {
  name: 'pod-resize',
  title: 'a running pod is resized in place',
  async run(t, { kubectl, apply }) {
    await apply(pod)
    await kubectl('wait', 'pod/growing', '--for=condition=Ready')
    t.match(await kubectl('logs', 'growing'), /^1000 2000$/m, 'new files are owned by runAsUser and fsGroup')
    const resizePatch = { spec: { containers: [{ name: 'app', resources: { requests: { cpu: '200m' } } }] } }
    await kubectl('patch', 'pod', 'growing', '--subresource=resize', '-p', JSON.stringify(resizePatch))
    await kubectl('wait', 'pod/growing', '--for=jsonpath={.status.containerStatuses[0].resources.requests.cpu}=200m')
    t.equal(
      await kubectl('get', 'pod', 'growing', '-o', 'jsonpath={.status.containerStatuses[0].restartCount}'),
      '0',
      'the resize does not restart the container'
    )
    const weight = () => kubectl('exec', 'growing', '--', 'cat', '/sys/fs/cgroup/cpu.weight')
    await until('the container sees its new CPU weight', async () => (await weight()).trim() === '8')
  }
}
