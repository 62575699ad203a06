// The workload of the `week` benchmark replaces pods continuously. It accumulates no objects beyond the history that
// Kubernetes itself retains.

import type { KubernetesObject } from '../lib/testing/index.js'

const shellContainer = (script: string) => ({ name: 'main', image: 'busybox', command: ['sh', '-c', script] })

const cronJob = (name: string, schedule: string, script: string): KubernetesObject => ({
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name },
  spec: {
    schedule,
    jobTemplate: {
      spec: { backoffLimit: 1, template: { spec: { restartPolicy: 'Never', containers: [shellContainer(script)] } } }
    }
  }
})

const deployment = (name: string, replicas: number, spec: object): KubernetesObject => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: { replicas, selector: { matchLabels: { app: name } }, template: { metadata: { labels: { app: name } }, spec } }
})

/** Applying this Deployment with a new version starts a rollout. */
export const webDeployment = (version: number): KubernetesObject =>
  deployment('web', 3, {
    containers: [
      {
        name: 'web',
        image: 'nginx',
        env: [{ name: 'VERSION', value: String(version) }],
        readinessProbe: { httpGet: { port: 80 }, periodSeconds: 60 },
        volumeMounts: [{ name: 'cache', mountPath: '/cache' }]
      }
    ],
    volumes: [{ name: 'cache', emptyDir: {} }]
  })

export const steadyWorkload: readonly KubernetesObject[] = [
  cronJob('succeeds', '*/5 * * * *', 'wget -qO- http://web'),
  cronJob('fails', '30 * * * *', 'echo failed; exit 1'),
  deployment('crashes', 2, { containers: [shellContainer('echo crashed; exit 1')] }),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] }
  }
]
