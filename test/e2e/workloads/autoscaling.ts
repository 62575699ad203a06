// Tests that a HorizontalPodAutoscaler scales a Deployment up and down with the resource usage of its pods.

import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const memoryUsageAnnotation = 'kabuki.dev/memory-usage'

const deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'busy' },
  spec: {
    selector: { matchLabels: { app: 'busy' } },
    template: {
      metadata: { labels: { app: 'busy' }, annotations: { [memoryUsageAnnotation]: '300Mi' } },
      spec: {
        terminationGracePeriodSeconds: 1,
        containers: [{ name: 'main', image: 'busybox', command: ['sleep', '100000'] }]
      }
    }
  }
}

// The test scales on memory, because the autoscaler ignores a pod's CPU usage for the first 30 seconds.
const autoscaler = {
  apiVersion: 'autoscaling/v2',
  kind: 'HorizontalPodAutoscaler',
  metadata: { name: 'busy' },
  spec: {
    // Each new pod uses as much memory as the first, so on a slow machine the count would keep growing without this
    // limit.
    maxReplicas: 3,
    metrics: [
      { type: 'Resource', resource: { name: 'memory', target: { type: 'AverageValue', averageValue: '100Mi' } } }
    ],
    // This API version is not served. The reference still works, because only the group matters.
    scaleTargetRef: { apiVersion: 'apps/v1beta2', kind: 'Deployment', name: 'busy' },
    behavior: { scaleDown: { stabilizationWindowSeconds: 0 } }
  }
}

export const autoscaling: WorkloadScenario = {
  name: 'autoscaling',
  title: 'a HorizontalPodAutoscaler scales a Deployment up and down',
  async run(t, { cluster, namespace, kubectl, apply }) {
    const waitForMemoryUsage = (memory: string) =>
      until(`pods use ${memory}`, async () => {
        const { code, stdout } = await cluster.kubectl('-n', namespace, 'top', 'pods', '--no-headers')
        const lines = stdout.trim().split('\n')
        return code === 0 && lines.every(line => line.trim().endsWith(memory))
      })
    const waitForReplicas = (count: number) =>
      kubectl('wait', 'deploy/busy', `--for=jsonpath={.spec.replicas}=${count}`)
    await apply(deployment)
    await waitForMemoryUsage('300Mi')
    await apply(autoscaler)
    await waitForReplicas(3)
    const description = await until('the autoscaler has recorded its decision', async () => {
      const text = await kubectl('describe', 'hpa', 'busy')
      return text.includes('New size: 3') && text
    })
    t.match(description, /New size: 3; reason: memory resource above target/)
    await kubectl('rollout', 'status', 'deploy/busy')
    await kubectl('annotate', 'pods', '--all', '--overwrite', `${memoryUsageAnnotation}=10Mi`)
    await waitForMemoryUsage('10Mi')
    // Changing the autoscaler makes the controller reconcile it immediately.
    await kubectl('patch', 'hpa', 'busy', '-p', '{"spec":{"maxReplicas":4}}')
    await waitForReplicas(1)
  }
}
