// Tests which container of a pod runs a mock, and what the pod then needs in order to start.

import t from 'tap'
import {
  runsMock,
  withMockVolumes,
  withOptionalReferences
} from '../../../../lib/kubernetes/kubelet/containers/mocked-pod.js'

const runtime = { standInFor: (image: string) => ({ simulated: image !== 'mock', isMock: image === 'mock' }) }
const podOf = (spec: object) => ({ metadata: { name: 'p' }, spec: { restartPolicy: 'Always', ...spec } })

t.test('a mock runs once in a pod, in the container that has ports', async t => {
  const containers = [
    { name: 'tool', image: 'mock' },
    { name: 'server', image: 'mock', ports: [{ containerPort: 80 }] },
    { name: 'other', image: 'unknown', ports: [{ containerPort: 81 }] }
  ]
  const pod = podOf({ containers })
  t.strictSame(
    containers.map(container => runsMock(runtime, pod, container)),
    [false, true, false]
  )
})

t.test('a mocked pod keeps only the volumes of its mock, and none of them can keep it from starting', async t => {
  const containers = [{ name: 'server', image: 'mock', volumeMounts: [{ name: 'keys' }, { name: 'host' }] }]
  const volumes = [
    { name: 'keys', secret: { secretName: 's' } },
    { name: 'host', hostPath: { path: '/h' } },
    { name: 'unused', emptyDir: {} }
  ]
  t.strictSame(withMockVolumes(runtime, podOf({ containers, volumes })).spec.volumes, [
    { name: 'keys', secret: { secretName: 's', optional: true } },
    { name: 'host', emptyDir: {} }
  ])
})

t.test('a reference in a variable becomes optional', async t => {
  t.strictSame(withOptionalReferences({ env: [{ name: 'A', valueFrom: { secretKeyRef: { key: 'a' } } }] }), {
    env: [{ name: 'A', valueFrom: { secretKeyRef: { key: 'a', optional: true } } }]
  })
})
