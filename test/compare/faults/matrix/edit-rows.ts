// These rows suspend, orphan or relabel a workload during the fault, or let a part of it end.

import { create, patch, type Row, remove } from './row.js'

export const editRows: readonly Row[] = [
  {
    name: 'job-suspended',
    steps: build => [
      create(-30, 'jobs', build.job({}, {})),
      patch(10, 'jobs/app', { spec: { suspend: true } }),
      patch(35, 'jobs/app', { spec: { suspend: false } })
    ]
  },
  { name: 'job-ttl', steps: build => [create(-26, 'jobs', build.job({ ttlSecondsAfterFinished: 10 }, { runS: 45 }))] },
  {
    name: 'orphan-deletion',
    steps: build => [
      create('before', 'deployments', build.workload()),
      remove(8, 'deployments/app', { propagationPolicy: 'Orphan' })
    ]
  },
  {
    // The ReplicaSet adopts the pod, so the step knows its name.
    name: 'relabelled',
    steps: build => [
      create('before', 'pods', build.pod()),
      create(-40, 'replicasets', build.workload()),
      patch(12, 'pods/app', { metadata: { labels: { app: 'other' } } })
    ]
  },
  {
    name: 'two-containers',
    needsPrograms: true,
    steps(build) {
      const containers = [build.container('main'), build.container('failing', { runS: 50, exitCode: 1 })]
      return [create(-22, 'pods', build.pod({ spec: { restartPolicy: 'Never', containers } }))]
    }
  }
]
