// Tests `--mount` with real containers, in a project that also holds the data directory and the image cache.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason, findUserWithSubuids } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const skipReason = skipUnlessLong || containerSkipReason()
if (skipReason) {
  t.plan(0, skipReason)
  process.exit()
}

const registry = await startRegistry(['busybox'])
t.teardown(() => registry.stop())
t.setTimeout(900_000)

/** `volumes` maps each directory name in the container to its volume source and any extra mount fields. */
function pod(name: string, volumes: Record<string, readonly [source: string | object, mount?: object]>, spec = {}) {
  const entries = Object.entries(volumes)
  const volumeMounts = entries.map(([name, [, more]]) => ({ name, mountPath: `/${name}`, ...more }))
  const image = 'runtimeClassName' in spec ? 'busybox' : registry.image('busybox')
  const containers = [
    { name: 'main', image, command: ['sleep', '900'], volumeMounts, securityContext: { privileged: true } }
  ]
  const sources = entries.map(([name, [path]]) => ({
    name,
    ...(typeof path === 'string' ? { hostPath: { path } } : path)
  }))
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { containers, volumes: sources, terminationGracePeriodSeconds: 0, ...spec }
  }
}

function volumeAndClaim(name: string, source: object): object[] {
  const [size, common] = [{ storage: '1Gi' }, { accessModes: ['ReadWriteOnce'], storageClassName: '' }]
  const nodeAffinity = {
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }] }
  }
  return Object.entries({
    PersistentVolume: { ...source, capacity: size, nodeAffinity, persistentVolumeReclaimPolicy: 'Delete' },
    PersistentVolumeClaim: { volumeName: name, resources: { requests: size } }
  }).map(([kind, spec]) => ({ apiVersion: 'v1', kind, metadata: { name }, spec: { ...common, ...spec } }))
}

const files = `mkdir -p project/sub project/conf project/state 'read only' kept/locked build outside
for at in project/sub project/conf 'read only' kept kept/locked build outside; do echo "$at" >"$at/file"; done
ln -s "$PWD/outside" project/far; ln -s ../outside project/up; ln -s /mnt/ro project/to-ro; chmod 500 kept/locked`
const mounts = [
  'project:/mnt/src',
  'read only:/mnt/ro:ro',
  'project/conf:/mnt/src/conf:ro',
  'project:/seen:ro',
  'kept:/tmp/kept',
  'build:/build'
]

for (const uid of new Set([process.getuid?.(), findUserWithSubuids() ?? process.getuid?.()]))
  await t.test(`--mount exposes only the mounted host directories for user ${uid}`, { timeout: 400_000 }, async t => {
    const home = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/kabuki-mounts-`))
    const user = uid === process.getuid?.() ? {} : { uid, gid: uid }
    fs.chownSync(home, uid, -1)
    const onHost = (script: string) =>
      execFileSync('sh', ['-ec', script], { cwd: home, encoding: 'utf8', ...user }).trim()
    onHost(files)
    const snapshotFiles = () => onHost("find kept outside 'read only' project/conf -printf '%p %U %G %m %s\\n'")
    const before = snapshotFiles()
    const up = (...args: string[]) =>
      TestCluster.up({
        args: ['--runtime', 'runc', '--nodes', '1', '--stores', '1', ...args],
        dataDir: `${home}/project/state/data`,
        env: { XDG_CACHE_HOME: `${home}/project/state/cache` },
        ...user
      })
    let cluster = await up(...mounts.map(text => `--mount=${home}/${text}`))
    t.teardown(async () => {
      await cluster.end()
      execFileSync('sh', ['-c', 'chmod -R u+rwX "$0"; rm -rf "$0"', home])
    })
    const apply = async (...items: object[]) => {
      fs.writeFileSync(`${home}/list.json`, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
      await cluster.kubectlOk('apply', '-f', `${home}/list.json`)
    }
    const inPod = async (name: string, script: string) =>
      (
        await until(`${name} runs`, () =>
          cluster.kubectlOk('exec', name, '--', 'sh', '-c', `exec 2>&1; ${script}; echo`)
        )
      ).trim()
    const expectEvent = async (name: string, text: RegExp) =>
      t.ok(
        await until(`${name}: ${text}`, async () =>
          text.test(await cluster.kubectlOk('events', '--for', `pod/${name}`))
        ),
        String(text)
      )

    await apply(
      pod('all', {
        src: ['/mnt/src'],
        asked: ['/mnt/src', { readOnly: true }],
        below: ['/mnt//src/sub/'],
        part: ['/mnt', { subPath: 'ro/file' }],
        above: ['/', { mountPropagation: 'HostToContainer' }],
        ro: ['/mnt/ro', { readOnly: false }],
        linked: ['/mnt/src/to-ro'],
        far: ['/mnt/src/far'],
        up: ['/mnt/src/up'],
        data: ['/mnt/src/state/data'],
        made: [{ hostPath: { path: '/mnt/src/made', type: 'DirectoryOrCreate' } }]
      }),
      pod('escapes', { v: ['/mnt/src', { subPath: 'up' }] }),
      pod('creates', { v: [{ hostPath: { path: '/mnt/ro/new', type: 'DirectoryOrCreate' } }] }),
      pod('forgot', { v: [{ hostPath: { path: `${home}/kept`, type: 'Directory' } }] }),
      pod('played', { v: ['/mnt/src'] }, { runtimeClassName: 'stand-in' }),
      ...volumeAndClaim('a', { local: { path: '/tmp/kept' } }),
      ...volumeAndClaim('b', { hostPath: { path: '/tmp/kept' } }),
      pod(
        'claims',
        { a: [{ persistentVolumeClaim: { claimName: 'a' } }], b: [{ persistentVolumeClaim: { claimName: 'b' } }] },
        { securityContext: { fsGroup: 7 } }
      )
    )
    t.equal(
      await inPod('all', 'cat /below/file /part /above/tmp/kept/file; echo new >/made/file'),
      'project/sub\nread only\nkept'
    )
    t.equal(onHost('cat project/made/file; stat -c %u project/made/file'), `new\n${uid}`)
    const readOnly =
      '/ro/x /part /linked/x /above/mnt/ro/x /src/conf/x /asked/x /asked/state/x /above/seen/state/x /data/x'
    const written = await inPod('all', `mount -o remount,bind,rw /ro; touch ${readOnly}`)
    t.equal(written.match(/Read-only file system/g)?.length, readOnly.split(' ').length, written)
    t.equal(
      await inPod(
        'all',
        'find /far /up /data /src/state/data /above/seen/state/data /src/state/cache/kabuki -mindepth 1'
      ),
      ''
    )
    t.match(await inPod('all', 'mv /src/state /src/moved'), /busy/)
    await expectEvent('escapes', /a link leads out of the volume/)
    await expectEvent('creates', /\/mnt\/ro\/new: read-only file system/)
    await expectEvent('forgot', /HostPathNotMounted.*--mount \S+kept:/)
    await expectEvent('played', /FailedMount.*comes from --mount/)
    await expectEvent('claims', /FsGroupNotApplied/)
    t.equal(await inPod('claims', 'cat /a/file /b/file'), 'kept\nkept')
    await cluster.kubectlOk('delete', 'pod/claims', 'pvc/a', 'pvc/b')

    onHost('rm -r build; ln -s outside build')
    await apply(pod('built', { v: ['/build'] }))
    await expectEvent('built', /replaced by a link/)
    onHost('rm build; mkdir build; echo again >build/file')
    t.equal(await inPod('built', 'cat /v/file'), 'again')
    t.equal(
      await inPod('all', 'ls /src/state/data; cat /above/mnt/ro/file'),
      'read only',
      'a running pod keeps its mounts'
    )

    await cluster.kabukiOk('chaos', 'kill', 'worker-1')
    t.equal(await inPod('built', 'cat /v/file'), 'again')
    await cluster.kabukiOk('down')
    cluster = await up()
    t.equal(await inPod('built', 'ls /v'), '', 'mounts are not remembered after a restart without --mount')
    t.equal(snapshotFiles(), before)
  })
