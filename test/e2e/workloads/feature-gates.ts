import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { WorkloadScenario } from './scenario.js'

const image = 'example.com/site:1'

/**
 * Returns the `kabuki up` flags that enable features which are off by default, and that register a folder as an image.
 */
export function featureGateArgs(directory: string): string[] {
  const folder = join(directory, 'site')
  mkdirSync(join(folder, 'pages'), { recursive: true })
  writeFileSync(join(folder, 'pages', 'index.html'), 'welcome\n')
  return ['--feature-gates', 'ImageVolume=true,ContainerRestartRules=true', '--image', `${image}=${folder}`]
}

// The script fails once with exit code 42. The container's restart rule matches that code, so it restarts although the
// pod's policy is Never.
const script = `cat /site/index.html /cat/data.json
touch /site/other
[ -e /state/failed ] && exit 0
touch /state/failed
exit 42`

const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'reader' },
  spec: {
    restartPolicy: 'Never',
    volumes: [
      { name: 'site', image: { reference: image } },
      { name: 'cat', image: { reference: 'registry.k8s.io/e2e-test-images/kitten:1.7', pullPolicy: 'Always' } },
      { name: 'unused', image: { reference: 'example.com/none' } },
      { name: 'state', emptyDir: {} }
    ],
    containers: [
      {
        name: 'reader',
        image: 'busybox',
        command: ['sh', '-c', script],
        restartPolicy: 'Never',
        restartPolicyRules: [{ action: 'Restart', exitCodes: { operator: 'In', values: [42] } }],
        volumeMounts: [
          { name: 'site', mountPath: '/site', subPath: 'pages' },
          { name: 'cat', mountPath: '/cat' },
          { name: 'state', mountPath: '/state' }
        ]
      }
    ]
  }
}

export const gatedFeatures: WorkloadScenario = {
  name: 'feature-gates',
  title: 'feature gates enable image volumes and container restart rules',
  async run(t, { kubectl, apply }) {
    await apply(pod)
    await kubectl('wait', 'pod/reader', '--for=jsonpath={.status.phase}=Succeeded')
    const log = await kubectl('logs', 'reader')
    t.match(log, /^welcome\n\{\s+"image": "kitten.jpg"/, 'image volumes contain the files of their images')
    t.match(log, /read-only file system/i)
    const restarts = await kubectl('get', 'pod', 'reader', '-o', 'jsonpath={.status.containerStatuses[0].restartCount}')
    t.equal(restarts, '1', "a container's restart rule overrides the pod's restart policy")
  }
}
