// Builds a case's objects, which are the same on both sides. Upstream's container reads its arguments, and kabuki reads
// the pod's annotations.

import type { LoadCase, Server } from './cases.js'

export const burnerImage = 'localhost/burner:1'
export const burnerPort = 8080

const metadata = { name: 'web' }
const labels = { app: 'web' }

/** This fixes how many pods each node has. Once a lost node is tainted, it no longer holds back new pods. */
const spread = {
  maxSkew: 1,
  topologyKey: 'kubernetes.io/hostname',
  whenUnsatisfiable: 'DoNotSchedule',
  nodeTaintsPolicy: 'Honor',
  labelSelector: { matchLabels: labels }
}

export function podTemplateOf(server: Server) {
  const { requestMillicores, limitMillicores, callCpuMs, listenAfterS, readiness, liveness } = server
  const httpGet = { path: '/healthz', port: burnerPort }
  const container = {
    name: 'web',
    image: burnerImage,
    args: [String(callCpuMs), String(listenAfterS)],
    ports: [{ containerPort: burnerPort }],
    resources: { requests: { cpu: `${requestMillicores}m` }, limits: { cpu: `${limitMillicores}m` } },
    ...(readiness && { readinessProbe: { httpGet, ...readiness } }),
    ...(liveness && { livenessProbe: { httpGet, ...liveness } })
  }
  const annotations = { 'kabuki.dev/call-cpu': `${callCpuMs}ms`, 'kabuki.dev/listen-after': `${listenAfterS}s` }
  return { metadata: { labels, annotations }, spec: { containers: [container], topologySpreadConstraints: [spread] } }
}

export const deploymentOf = ({ server, replicas }: LoadCase) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata,
  spec: { replicas, selector: { matchLabels: labels }, template: podTemplateOf(server) }
})

export const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata,
  spec: { selector: labels, ports: [{ port: 80, targetPort: burnerPort }] }
}

export function autoscalersOf({ replicas, autoscaler }: LoadCase): object[] {
  if (autoscaler === undefined) return []
  const target = { type: 'Utilization', averageUtilization: autoscaler.targetPercent }
  const spec = {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', ...metadata },
    minReplicas: replicas,
    maxReplicas: autoscaler.maxReplicas,
    metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }]
  }
  return [{ apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata, spec }]
}
