// Tests the mount commands of the simulated shell in privileged and unprivileged containers.

import t from 'tap'
import { afterFile } from '../../../support/after-file.js'
import { ShellTest } from './harness.js'

const shell = await ShellTest.start()
afterFile(() => shell.port.kill())
const files = { '/proc/1/status': 'CapEff:\t000001ffffffffff\n' }

t.test('mount, umount, findmnt and df work in a privileged container', async t => {
  await shell.port.askOrThrow('volume', { name: 'machine', isNode: true, files: { 'mnt/': '' }, lasts: true })
  await shell.port.askOrThrow('volume', { name: 'quick', files: {}, filesystem: 'tmpfs', bytesMax: 10 << 20 })
  const mounts = [
    { path: '/host', volume: 'machine' },
    { path: '/quick', volume: 'quick' },
    { path: '/conf', volume: 'quick', readOnly: true }
  ]
  const rows: [script: string, said: string | RegExp][] = [
    ['mount | grep quick', 'tmpfs on /quick type tmpfs (rw,relatime,size=10240k)\n'],
    ['grep -c . /proc/mounts; grep " /conf " /proc/mounts', /^\d+\ntmpfs \/conf tmpfs ro,relatime,size=10240k 0 0\n$/],
    [
      'cd /tmp; mkdir m; mount -t tmpfs -o size=1m mine m; echo x > m/f; findmnt -n -o SOURCE,FSTYPE /tmp/m; cat m/f',
      'mine tmpfs\nx\n'
    ],
    [
      'cd /tmp; mkdir m; mount -t tmpfs a m; mountpoint m; umount m; mountpoint m; umount m',
      'm is a mountpoint\nm is not a mountpoint\n'
    ],
    ['df /quick | tail -n1', /^tmpfs +10240 +0 +10240 +0% \/quick\n$/],
    [
      'cd /tmp; mkdir a b; echo 1 > a/f; mount --bind a b; echo 2 >> b/f; cat a/f; rm -r b 2>/dev/null || echo busy',
      '1\n2\nbusy\n'
    ],
    ['cd /tmp; mkdir a; mount --bind a a; mount | grep -c /tmp/a; echo 1 > a/f; umount a; cat a/f', '1\n1\n'],
    ['cd /tmp; mkdir a; mount -t tmpfs x a; mount -o remount,ro a; echo 1 > a/f || echo no', 'no\n'],
    ['mount -t nfs server:/x /mnt; echo $?; mount -t tmpfs x /none; echo $?; umount /etc; echo $?', '32\n32\n32\n'],
    ['findmnt -T /quick/deep -o TARGET -n; findmnt /none; echo $?', '/quick\n1\n'],
    ['ls /host/proc/sys', 'fs\nkernel\nnet\nvm\n'],
    ['nsenter --mount=/host/proc/1/ns/mnt -- mount -t tmpfs here /mnt; ls /host/mnt; mount | grep -c here', '0\n'],
    [
      'nsenter --mount=/host/proc/1/ns/mnt -- sh -c "findmnt -n -o TARGET -t tmpfs; pidof kubelet; umount /mnt"',
      '/mnt\n1\n'
    ]
  ]
  for (const [script, expected] of rows) {
    const result = await shell.runToExit(script, { mounts, files })
    if (typeof expected === 'string') t.equal(result.stdout, expected, script)
    else t.match(result.stdout, expected, script)
  }
  const unprivileged = await shell.runToExit('mount -t tmpfs x /mnt; umount /quick', { mounts })
  t.match(
    unprivileged.stderr,
    /permission denied \(are you root\?\)\n(.|\n)*Operation not permitted/,
    'an unprivileged container cannot mount or unmount'
  )
})

t.test('a file can be attached as a loop device, formatted and mounted', async t => {
  const script = [
    'cd /tmp; dd if=/dev/zero of=disk bs=4096 count=256 status=none; losetup -f --show /tmp/disk; losetup | grep /tmp/disk | cut -d" " -f1',
    '[ -b /dev/loop0 ] && blockdev --getsize64 /dev/loop0; mkdir m; mount /dev/loop0 m 2>/dev/null; echo $?',
    'mkfs -t ext4 /dev/loop0 && mount -t ext4 /dev/loop0 m && echo data > m/f; umount /dev/loop0; ls m; mount -t ext4 /dev/loop0 m; cat m/f',
    'dd if=/dev/zero of=disk bs=1M count=1 conv=notrunc oflag=append status=none; losetup -c /dev/loop0; blockdev --getsize64 /dev/loop0',
    'umount m; printf raw | dd of=/dev/loop0 status=none; head -c 3 disk; losetup -d /dev/loop0; losetup; ls /dev/loop0'
  ]
  const expected = '/dev/loop0\n/dev/loop0\n1048576\n32\ndata\n2097152\nraw'
  t.equal((await shell.runToExit(script.join('\n'), { files })).stdout, expected)
})

t.test('a block device is formatted and mounted once for a pod', async t => {
  const volume = { name: 'machine', isNode: true, files: {}, lasts: true, ifAbsent: true }
  const provide = (path: string) => shell.port.ask('provide', { volume, path, type: 'xfs', mountAt: '/var/mounted' })
  t.hasStrict(await provide('/tmp'), { ok: false, error: { detail: '/tmp is not a block device' } })
  const run = { files, mounts: [{ path: '/host', volume: 'machine' }] }
  const setup = 'mkdir -p /tmp; truncate -s 1M /tmp/disk; losetup -f /tmp/disk'
  await shell.runToExit(`nsenter --mount=/host/proc/1/ns/mnt -- sh -c "${setup}"`, run)
  for (const _ of [1, 2]) t.ok((await provide('/dev/loop0')).ok)
  const mounts = [{ path: '/data', volume: 'machine', subPath: '/var/mounted' }]
  t.equal(
    (await shell.runToExit('echo 1 > /data/f; findmnt -n -o SOURCE,FSTYPE /data', { mounts })).stdout,
    '/dev/loop0 xfs\n'
  )
  t.equal((await shell.runToExit('cat /host/var/mounted/f; grep -c loop0 /host/proc/mounts', run)).stdout, '1\n1\n')
})

t.test("a pod's volumes appear under /var/lib/kubelet/pods on the node", async t => {
  const machine = { name: 'machine', isNode: true, files: {}, lasts: true, ifAbsent: true }
  await shell.port.askOrThrow('volume', machine)
  const run = {
    files,
    mounts: [{ path: '/pods', volume: 'machine', subPath: '/var/lib/kubelet/pods', propagation: 'slave' as const }]
  }
  const id = await shell.startScript('echo up; while :; do sleep 1000; done', run)
  await shell.until(id, ({ stdout }) => stdout === 'up\n')
  const exec = async (command: string): Promise<string> =>
    Buffer.from(
      (await shell.port.askOrThrow('exec', { id, argv: ['sh', '-c', command], timeoutMs: 20_000 })).stdout
    ).toString()
  const nodePath = '/var/lib/kubelet/pods/u1/volumes/kubernetes.io~empty-dir/cache'
  await shell.port.askOrThrow('volume', { name: 'u1/cache', files: {}, nodePath, filesystem: 'tmpfs' })
  await shell.runToExit('echo 1 > /cache/f', { mounts: [{ path: '/cache', volume: 'u1/cache' }] })
  t.equal(
    await exec('cat /pods/u1/volumes/*/cache/f; findmnt -n -o FSTYPE /pods/u1/volumes/kubernetes.io~empty-dir/cache'),
    '1\ntmpfs\n'
  )
  await shell.port.askOrThrow('removeVolume', { name: 'u1/cache' })
  t.equal(await exec('ls /pods'), '', "the pod's directory is removed with the volume")
  await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
})

t.test('a mount in one container propagates to the slave and shared mounts of others', async t => {
  await shell.port.askOrThrow('volume', { name: 'common', files: { 'in/': '' } })
  const withPropagation = (propagation?: 'slave' | 'shared') => ({
    files,
    mounts: [{ path: '/v', volume: 'common', ...(propagation && { propagation }) }]
  })
  const idleScript = 'echo up; while :; do sleep 1000; done'
  const ids = await Promise.all(
    [withPropagation(), withPropagation('slave'), withPropagation('shared')].map(run =>
      shell.startScript(idleScript, run)
    )
  )
  for (const id of ids) await shell.until(id, ({ stdout }) => stdout === 'up\n')
  const [, , sharedContainer] = ids
  await shell.port.askOrThrow('exec', {
    id: sharedContainer as number,
    argv: ['sh', '-c', 'mount -t tmpfs x /v/in; echo seen > /v/in/f'],
    timeoutMs: 20_000
  })
  const result = await Promise.all(
    ids.map(id => shell.port.askOrThrow('exec', { id, argv: ['cat', '/v/in/f'], timeoutMs: 20_000 }))
  )
  t.strictSame(
    result.map(({ stdout }) => Buffer.from(stdout).toString()),
    ['', 'seen\n', 'seen\n']
  )
  for (const id of ids) await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
  t.equal(
    (await shell.runToExit('cat /v/in/f', withPropagation())).stdout,
    'seen\n',
    'the mount remains after its container exits'
  )
})
