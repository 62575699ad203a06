// These rows change, evict, reject or preempt a workload during the fault. The second node is tainted, so no pod moves.

import { named } from '../experiments/objects.js'
import { bystander, hostnameLabel, type PodOptions } from './objects.js'
import { create, patch, type Row, remove } from './row.js'

const ignoresDisruptions = { rules: [{ action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget' }] }] }
const taint = { key: 'example.com/broken', effect: 'NoExecute' }
const fillsDisk: PodOptions = {
  container: {
    command: ['sh', '-c', "trap 'exit 0' TERM; sleep 45; head -c 2097152 /dev/zero >/tmp/fill; sleep 3600 & wait"],
    resources: { limits: { 'ephemeral-storage': '1Mi' } }
  }
}
const avoidsApp = {
  podAntiAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: [
      { topologyKey: hostnameLabel, labelSelector: { matchLabels: { app: 'app' } } }
    ]
  }
}

/** The observer finds the row of a CRD in its group. */
const crdGroup = 'unconvertible.example.com'
const crdName = `things.${crdGroup}`
const schema = { openAPIV3Schema: { type: 'object' } }
const versionOf = (name: string, storage: boolean) => ({ name, served: true, storage, schema })
const crd = {
  ...named(crdName),
  spec: {
    group: crdGroup,
    scope: 'Namespaced',
    names: { plural: 'things', kind: 'Thing' },
    versions: [versionOf('v1', true)]
  }
}
const deadConversion = {
  versions: [versionOf('v1', false), versionOf('v2', true)],
  conversion: {
    strategy: 'Webhook',
    webhook: { conversionReviewVersions: ['v1'], clientConfig: { service: { namespace: 'default', name: 'missing' } } }
  }
}

export const operationRows: readonly Row[] = [
  {
    name: 'evicted-early',
    steps: build => [
      create(4, 'jobs', build.job({ podFailurePolicy: ignoresDisruptions }, { runS: 40 })),
      { atS: 22, evict: true }
    ]
  },
  {
    name: 'untolerated-taint',
    steps: build => [
      patch('before', `nodes/${bystander}`, { spec: { taints: [taint] } }),
      create(10, 'pods', build.pod({ spec: { nodeName: bystander, nodeSelector: {} } }))
    ]
  },
  { name: 'storage-limit', needsPrograms: true, steps: build => [create(-20, 'pods', build.pod(fillsDisk))] },
  {
    name: 'unconvertible',
    steps: () => [
      create('before', 'customresourcedefinitions', crd),
      create(-40, 'things', { apiVersion: `${crdGroup}/v1`, kind: 'Thing', ...named('app') }),
      patch(-10, `customresourcedefinitions/${crdName}`, { spec: deadConversion }),
      remove(8, `customresourcedefinitions/${crdName}`)
    ]
  },
  {
    name: 'job-on-failure',
    steps: build => [
      create(
        -30,
        'jobs',
        build.job({ backoffLimit: 2 }, { runS: 55, exitCode: 1, spec: { restartPolicy: 'OnFailure' } })
      )
    ]
  },
  {
    name: 'indexed-job',
    steps(build) {
      const spec = { completionMode: 'Indexed', completions: 2, parallelism: 1, backoffLimitPerIndex: 0 }
      return [create(-26, 'jobs', build.job(spec, { runS: 56, exitCode: 1 }))]
    }
  },
  {
    name: 'scale-down',
    steps: build => [
      create('before', 'deployments', build.workload({ replicas: 2 })),
      patch(9, 'deployments/app', { spec: { replicas: 1 } })
    ]
  },
  {
    name: 'stateful-scale-up',
    steps: build => [
      create('before', 'statefulsets', build.workload()),
      patch(13, 'statefulsets/app', { spec: { replicas: 3 } })
    ]
  },
  {
    name: 'preemption',
    steps: build => [
      create('before', 'priorityclasses', { ...named('urgent'), value: 1000 }),
      create('before', 'pods', build.pod()),
      create(
        18,
        'pods',
        build.pod({ spec: { priorityClassName: 'urgent', affinity: avoidsApp } }, { name: 'urgent', labels: {} })
      )
    ]
  }
]
