// The objects of the experiment. Each node has a bare pod, a StatefulSet with a Service, a Deployment and a Job.

export const nodes = ['worker-1', 'worker-2', 'worker-3', 'worker-4', 'worker-5']
export const podCount = 4 * nodes.length

/** With `nodeName`, a StatefulSet would replace its pod in a tight loop while the kubelet rejects it. */
const podSpec = (node: string) => ({
  nodeSelector: { 'kubernetes.io/hostname': node },
  tolerations: ['unreachable', 'not-ready'].map(name => ({
    key: `node.kubernetes.io/${name}`,
    operator: 'Exists',
    effect: 'NoExecute',
    tolerationSeconds: 20
  })),
  containers: [
    {
      name: 'main',
      image: 'nginx',
      readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 5 },
      livenessProbe: { httpGet: { port: 80 }, periodSeconds: 5 }
    }
  ]
})

/**
 * A kubelet that is low on memory evicts its largest pod. The default usage depends on the UID, so each run on threads
 * would evict another pod. This usage is above every default.
 */
const largestPod = { 'kabuki.dev/memory-usage': '128Mi' }

const objectOf = (apiVersion: string, kind: string, name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name, namespace: 'default', labels: { app: name } },
  spec
})

function objectsOn(node: string) {
  const templateOf = (app: string, extra = {}, annotations = {}) => ({
    metadata: { labels: { app }, annotations: { 'kabuki.dev/run-seconds': 'never', ...annotations } },
    spec: { ...podSpec(node), ...extra }
  })
  const workloadOf = (kind: string, app: string, annotations = {}) =>
    objectOf('apps/v1', kind, app, { selector: { matchLabels: { app } }, template: templateOf(app, {}, annotations) })
  const job = `job-${node}`
  return [
    objectOf('v1', 'Pod', `bare-${node}`, podSpec(node)),
    workloadOf('StatefulSet', `set-${node}`, largestPod),
    objectOf('v1', 'Service', `set-${node}`, { selector: { app: `set-${node}` }, ports: [{ port: 80 }] }),
    workloadOf('Deployment', `web-${node}`),
    objectOf('batch/v1', 'Job', job, { backoffLimit: 0, template: templateOf(job, { restartPolicy: 'Never' }) })
  ]
}

export const workloads = nodes.flatMap(objectsOn)
