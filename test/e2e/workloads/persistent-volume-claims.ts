import type { WorkloadScenario } from './scenario.js'

const claim = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'diary' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
}

const pod = (name: string, script: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    restartPolicy: 'Never',
    volumes: [{ name: 'diary', persistentVolumeClaim: { claimName: 'diary' } }],
    containers: [
      { name, image: 'busybox', command: ['sh', '-c', script], volumeMounts: [{ name: 'diary', mountPath: '/diary' }] }
    ]
  }
})

/** A claim for a raw block device instead of a file system. */
const blockClaim = { ...claim, metadata: { name: 'raw' }, spec: { ...claim.spec, volumeMode: 'Block' } }
const blockDevicePod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'driller' },
  spec: {
    restartPolicy: 'Never',
    volumes: [{ name: 'raw', persistentVolumeClaim: { claimName: 'raw' } }],
    containers: [
      {
        name: 'driller',
        image: 'busybox',
        command: [
          'sh',
          '-c',
          '[ -b /dev/raw ] && blockdev --getsize64 /dev/raw && echo core | dd of=/dev/raw && head -c 4 /dev/raw'
        ],
        volumeDevices: [{ name: 'raw', devicePath: '/dev/raw' }]
      }
    ]
  }
}

export const persistentVolumeClaims: WorkloadScenario = {
  name: 'persistent-volume-claims',
  title: 'a PersistentVolumeClaim keeps its data from one pod to the next',
  async run(t, { kubectl, apply }) {
    const waitForSuccess = (name: string) => kubectl('wait', `pod/${name}`, '--for=jsonpath={.status.phase}=Succeeded')
    await apply(claim, pod('writer', 'echo first >> /diary/page'), blockClaim, blockDevicePod)
    await waitForSuccess('writer')
    await waitForSuccess('driller')
    t.match(await kubectl('logs', 'driller'), /^1073741824\n(.|\n)*core$/, 'a block volume is a device')
    await kubectl('delete', 'pod', 'writer', '--now')
    await apply(pod('reader', 'cat /diary/page'))
    await waitForSuccess('reader')
    t.match(await kubectl('logs', 'reader'), /^first$/m, 'a claim keeps the data that the previous pod wrote')
    const volume = await kubectl('get', 'pvc', 'diary', '-o', 'jsonpath={.spec.volumeName}')
    await kubectl('delete', 'pod', 'reader', '--now')
    await kubectl('delete', 'pod', 'driller', '--now')
    await kubectl('delete', 'pvc', 'diary', 'raw')
    await kubectl('wait', `pv/${volume}`, '--for=delete')
  }
}
