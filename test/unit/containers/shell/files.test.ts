// Tests the files of stand-in containers, including volumes, symlinks, ownership and read-only roots.

import { readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import type { ExecResult } from '../../../../lib/kubernetes/kubelet/index.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessSymlinks } from '../../../support/prerequisites.js'
import { testdir } from '../../../support/testdir.js'
import { ShellTest, testTimeoutMs } from './harness.js'

const shell = await ShellTest.start()
afterFile(() => shell.port.kill())

t.test('a container and its exec commands see the mounted volumes', async t => {
  await shell.port.askOrThrow('volume', { name: 'config', files: { 'a.txt': 'one', 'sub/b.txt': 'two' } })
  await shell.port.askOrThrow('volume', { name: 'shared', files: {}, bytesMax: 1000 })
  const mounts = [
    { path: '/etc/config', volume: 'config', readOnly: true },
    { path: '/data', volume: 'shared' },
    { path: '/only/b.txt', volume: 'config', subPath: 'sub/b.txt', readOnly: true }
  ]
  const id = await shell.startScript(
    'cat /etc/config/a.txt; ls /etc/config; cat /only/b.txt; touch /etc/config/no; touch /data/ready; echo up; sleep 1000',
    { mounts }
  )
  const result = await shell.until(id, ({ stdout }) => stdout.endsWith('up\n'))
  t.equal(result.stdout, 'onea.txt\nsub\ntwoup\n')
  t.match(result.stderr, /[Rr]ead-only file system/)
  const within = (timeoutMs: number, ...argv: string[]): Promise<ExecResult> =>
    shell.port.askOrThrow('exec', { id, argv, timeoutMs })
  const exec = (...argv: string[]): Promise<ExecResult> => within(testTimeoutMs, ...argv)
  const text = ({ code, stdout, timedOut }: ExecResult) => [code, Buffer.from(stdout).toString(), timedOut]
  t.strictSame(text(await exec('cat', '/data/ready')), [0, '', false])
  t.strictSame(text(await exec('sh', '-c', 'echo $GREETING; exit 2')), [2, '\n', false])
  t.strictSame(text(await exec('cat', '/none')).slice(0, 1), [1])
  t.strictSame(text(await exec('nosuch')).slice(0, 1), [127])
  t.strictSame(text(await within(300, 'sleep', '100')), [137, '', true])
  t.strictSame(
    text(await within(300, 'sh', '-c', 'while :; do :; done')),
    [137, '', true],
    'an infinite loop is killed at the timeout'
  )
  const other = await shell.runToExit('ls /data; printf "%02000d" 0 > /data/big; echo $?', { mounts })
  t.match(other.stdout, /^ready\n/, 'containers share a volume')
  t.notMatch(other.stdout, /\n0\n$/, 'a volume enforces its size limit')
  const withSubPath = { mounts: [{ path: '/data', volume: 'shared', subPath: 'a/b' }], env: { 'data-1': 'x', B: 'y' } }
  t.equal(
    (await shell.runToExit('ls -d /data; env | grep -E "^(data-1|B)=" | sort; printenv data-1', withSubPath)).stdout,
    '/data\nB=y\ndata-1=x\nx\n'
  )
  const at = '/var/run/secrets/kubernetes.io/serviceaccount'
  const token = await shell.runToExit(`cat ${at}/a.txt; ls ${at} /var/run/secrets`, {
    mounts: [{ path: at, volume: 'config', readOnly: true }]
  })
  t.match(
    token,
    { stdout: /^one(.|\n)*kubernetes.io\n/, exit: { code: 0 } },
    'the parent directories of a deep mount are listed'
  )
  await shell.port.askOrThrow('volume', { name: 'config', files: { 'a.txt': 'changed' } })
  t.strictSame(text(await exec('cat', '/etc/config/a.txt')), [0, 'changed', false], 'a ConfigMap update is visible')
  t.strictSame(
    await shell.port
      .askOrThrow('readFile', { id, path: '/etc/config/a.txt' })
      .then(bytes => Buffer.from(bytes as Uint8Array).toString()),
    'changed'
  )
  t.equal(await shell.port.askOrThrow('readFile', { id, path: '/none' }), null)
  t.strictSame(await shell.port.askOrThrow('look', { id, path: '/etc/config' }), {
    kind: 'directory',
    names: ['a.txt'],
    mode: 0o777,
    uid: 0,
    gid: 0
  })
  t.hasStrict(await shell.port.askOrThrow('look', { id, path: '/etc/config/a.txt' }), {
    kind: 'file',
    bytes: Buffer.from('changed')
  })
  await t.rejects(shell.port.askOrThrow('look', { id, path: '/none' }), /open \/none: no such file or directory/)
  t.equal(
    await shell.port.askOrThrow('written', { id }),
    0,
    "writes to volumes do not count towards the container's own usage"
  )
  await shell.port.askOrThrow('exec', { id, argv: ['sh', '-c', 'echo 12345 > /tmp/own'], timeoutMs: testTimeoutMs })
  t.equal(await shell.port.askOrThrow('written', { id }), 6)
  await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
})

t.test("a projected volume has upstream's symlinks and modes, and is updated atomically", async t => {
  const project = (files: Record<string, string>): Promise<unknown> =>
    shell.port.askOrThrow('volume', {
      name: 'projected',
      isProjected: true,
      files,
      modes: { a: 0o400, 'sub/b': 0o640 }
    })
  await project({ a: '1', 'sub/b': '1' })
  const mounts = [{ path: '/conf', volume: 'projected', readOnly: true }]
  const inspect =
    'readlink /conf/a /conf/sub; stat -L -c %a /conf/a /conf/sub/b; cat /conf/a /conf/sub/b /conf/..data/a; ls /conf'
  t.equal((await shell.runToExit(inspect, { mounts })).stdout, '..data/a\n..data/sub\n400\n640\n111a\nsub\n')
  const id = await shell.startScript(
    'while :; do set -- $(cat /conf/a) $(cat /conf/..data/a); readlink /conf/..data; [ -n "$1" ] || echo gap; done',
    {
      mounts
    }
  )
  for (const next of ['2', '3', '4', '5']) await project({ a: next, c: next })
  await shell.until(
    id,
    ({ stdout }) => new Set(stdout.split('\n').slice(0, -1)).size > 1 || stdout.split('\n').length > 9
  )
  await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
  t.notMatch(shell.outputOf(id).stdout + shell.outputOf(id).stderr, /gap|No such file/)
  t.equal(
    (await shell.runToExit('cat /conf/a /conf/c; ls -A /conf | grep -vc "^\\.\\."; ls /conf/sub', { mounts })).stdout,
    '552\n'
  )
  await shell.port.askOrThrow('volume', { name: 'projected', ifAbsent: true, files: {} })
  t.equal((await shell.runToExit('cat /conf/a', { mounts })).stdout, '5')
})

t.test('file ownership and permissions are enforced', async t => {
  await shell.port.askOrThrow('volume', {
    name: 'home',
    files: { mine: 'x', secret: 'y' },
    modes: { secret: 0o600 },
    owners: { mine: 1000 }
  })
  await shell.port.askOrThrow('volume', { name: 'team', files: {}, group: 2000 })
  await shell.port.askOrThrow('volume', { name: 'inner', files: { a: 'in' } })
  const mounts = [
    { path: '/home/u', volume: 'home' },
    { path: '/team', volume: 'team' },
    { path: '/team/deep/inner', volume: 'inner', readOnly: true }
  ]
  const user = { uid: 1000, gid: 3000, groups: [2000], mounts }
  const rows: [string, string | RegExp][] = [
    ['cd /home/u; echo z >> mine; cat mine; cat secret || echo no; echo z > secret || echo no', /^xz\nno\nno\n$/],
    ['stat -c "%a %A %u:%g" /home/u/mine /team', '644 -rw-r--r-- 1000:0\n2777 drwxrwsrwx 0:2000\n'],
    [
      'echo t > /team/t; umask 077; mkdir /team/d; stat -c "%a %u:%g" /team/t /team/d',
      '644 1000:2000\n2700 1000:2000\n'
    ],
    [
      'chmod 600 /home/u/mine && chown 5 /home/u/mine || chgrp 2000 /home/u/mine; stat -c "%a %u:%g" /home/u/mine',
      '600 1000:2000\n'
    ],
    [
      'touch /etc/x || echo no; rm /etc/passwd || echo no; echo x > /tmp/x && ls -l /tmp/x',
      /^no\nno\n-rw-r--r-- 1 1000 3000 2 .* \/tmp\/x\n$/
    ],
    [
      'ls /team /team/deep; cat /team/deep/inner/a; echo b > /team/deep/inner/b || echo no',
      /deep\n.*\/team\/deep:\ninner\ninno\n$/s
    ]
  ]
  for (const [script, expected] of rows) {
    const { stdout } = await shell.runToExit(script, user)
    if (typeof expected === 'string') t.equal(stdout, expected, script)
    else t.match(stdout, expected, script)
  }
  const links =
    'cd /tmp; mkdir -p a/b; echo 1 > a/b/f; ln -s a l; ln -s ../a/b/f a/g; cat l/b/f a/g; ln a/b/f h; echo 2 >> h; cat a/g; ls -la l'
  t.match((await shell.runToExit(links)).stdout, /^1\n1\n1\n2\n.* l -> a\n$/s)
})

t.test("hostPath types are checked against the node's files", async t => {
  const volume = { name: 'node', files: { 'etc/hosts': 'x', 'tmp/': '' }, lasts: true }
  const rows: [path: string, type: string, fault: string | undefined][] = [
    ['/etc/hosts', 'File', undefined],
    ['/etc/hosts', 'Directory', 'hostPath type check failed: /etc/hosts is not a directory'],
    ['/tmp', 'Directory', undefined],
    ['/tmp/a', 'File', 'hostPath type check failed: /tmp/a is not a file'],
    ['/tmp/a', 'FileOrCreate', undefined],
    ['/tmp/a', 'File', undefined],
    ['/tmp/b/c', 'FileOrCreate', 'open /tmp/b/c: no such file or directory'],
    ['/tmp/b/c', 'DirectoryOrCreate', undefined],
    ['/dev/sda', 'BlockDevice', 'hostPath type check failed: /dev/sda is not a block device']
  ]
  for (const [path, type, error] of rows) {
    const provided = await shell.port.ask('provide', { volume: { ...volume, ifAbsent: true }, path, type })
    t.equal(provided.ok ? undefined : provided.error.detail, error, `the type ${type} is checked for ${path}`)
  }
  await shell.runToExit('echo 12345 > /n/kept; ln -s /tmp/b /n/link', {
    mounts: [{ path: '/n', volume: 'node', subPath: 'tmp' }]
  })
  t.ok(
    (await shell.port.ask('provide', { volume: { ...volume, ifAbsent: true }, path: '/tmp/link', type: 'Directory' }))
      .ok,
    'a symlink to a directory counts as a directory'
  )
  t.strictSame(await shell.port.askOrThrow('measure', { names: ['node', 'none'] }), { node: 7, none: 0 })
  const read = async (path: string, bytesMax: number) =>
    (await shell.port.askOrThrow('readVolumeFile', { volume: 'node', path, bytesMax }))?.length
  t.strictSame(
    [await read('tmp/kept', 6), await read('tmp/kept', 5), await read('tmp', 9999)],
    [6, undefined, undefined]
  )
})

t.test('a subPath that escapes its volume through a symlink is rejected', async t => {
  const volume = { name: 'linked', files: { 'in/f': 'x' }, ifAbsent: true }
  await shell.port.askOrThrow('volume', volume)
  const script =
    'cd /v; ln -s in ok; ln -s /v/in whole; ln -s ../.. up; ln -s gone broken; ln -s ../in in/back; ln -s ../d in/out; mkdir -m 700 d; mkdir -pm 711 p/q'
  t.equal(
    (await shell.runToExit(`${script}; stat -c=%a d; stat -c %a p/q`, { mounts: [{ path: '/v', volume: 'linked' }] }))
      .stdout,
    '=700\n711\n'
  )
  const rows: [base: string, subPath: string, isOut: boolean][] = [
    ['/', 'in/f', false],
    ['/', 'ok/f', false],
    ['/', 'ok/new/deep', false],
    ['/', 'in/back/f', false],
    ['/', 'whole', true],
    ['/', 'up/etc', true],
    ['/', 'broken', true],
    ['/in', 'f', false],
    ['/in', 'back/f', false],
    ['/in', 'out', true],
    ['/', 'in/out', false],
    ['/none', 'f', false]
  ]
  for (const [base, subPath, escapes] of rows) {
    t.equal(
      await shell.port.askOrThrow('provideSubPath', { volume, base, subPath }),
      !escapes,
      `the subPath ${subPath} under ${base} is accepted only if it stays inside`
    )
  }
  t.equal((await shell.runToExit('ls /v/in/new', { mounts: [{ path: '/v/', volume: 'linked' }] })).stdout, 'deep\n')
})

t.test('a read-only root rejects writes but still allows a termination message', async t => {
  await shell.port.askOrThrow('volume', { name: 'scratch', files: {} })
  const mounts = [{ path: '/tmp/scratch', volume: 'scratch' }]
  const run = { readOnlyRoot: true, lastWordsPath: '/dev/termination-log', mounts }
  const script =
    'echo a > /tmp/a || echo 1; mkdir /b || echo 2; rm /etc/passwd || echo 3; echo c > /tmp/scratch/c && echo 4; echo d > /dev/null'
  const result = await shell.runToExit(`${script}; printf bye > /dev/termination-log; exit 3`, run)
  t.match(result, { stdout: '1\n2\n3\n4\n', stderr: /Read-only file system/, exit: { code: 3 } })
  const decode = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString()
  t.equal(decode(result.exit?.lastWords), 'bye')
  const long = await shell.runToExit('printf "%05000d" 1 > /last/words', { lastWordsPath: '/last/words' })
  t.equal(decode(long.exit?.lastWords), `${'0'.repeat(4095)}1`)
  t.equal(decode((await shell.runToExit('exit 1', run)).exit?.lastWords), '')
  const inside = { ...run, lastWordsPath: '/tmp/scratch/words' }
  t.equal(decode((await shell.runToExit('echo x >> /tmp/scratch/words', inside)).exit?.lastWords), 'x\n')
  t.equal(
    decode((await shell.runToExit('true', inside)).exit?.lastWords),
    '',
    'each run starts with an empty termination log'
  )
})

t.test(
  'a host-backed volume shares changes both ways, and its symlinks cannot escape',
  { skip: skipUnlessSymlinks },
  async t => {
    const top = testdir(t, { data: { old: 'from the host\n', sub: { deep: '1' } }, outside: { secret: 'not yours' } })
    const data = join(top, 'data')
    symlinkSync(data, join(top, 'target')) // A driver that cannot mount publishes its volume as a symlink.
    symlinkSync('../outside', join(data, 'up'))
    await shell.port.askOrThrow('volume', { name: 'host', files: {}, folder: join(top, 'target') })
    const mounts = [
      { path: '/data', volume: 'host' },
      { path: '/deep', volume: 'host', subPath: 'sub' }
    ]
    const script = [
      'cat /data/old; ls /data; cat /data/up/secret; cat /deep/deep',
      'echo new > /data/new; echo more >> /data/new; mkdir /data/dir; mv /data/new /data/dir/moved; chown 1000:7 /data/dir/moved',
      'chmod 600 /data/dir/moved; cp -r /data/sub /data/copy; rm -r /data/sub/deep; ln -s old /data/link; ln /data/old /data/same; cat /data/link',
      'mv /data/dir /data/other; stat -c "%a %u %g %s" /data/other/moved; [ $(stat -c %Y /data) -gt 1000 ] && echo new'
    ]
    const ran = await shell.runToExit(script.join('; '), { mounts })
    t.equal(ran.stdout, 'from the host\nold\nsub\nup\n1from the host\n600 1000 7 9\nnew\n')
    t.match(ran.stderr, /up\/secret: No such file/, 'a symlink is resolved inside the container')
    t.equal(readFileSync(join(data, 'other/moved'), 'utf8'), 'new\nmore\n')
    t.strictSame(readdirSync(data).sort(), ['copy', 'link', 'old', 'other', 'same', 'sub', 'up'])
    t.equal(readFileSync(join(data, 'copy/deep'), 'utf8'), '1')
    t.equal(readlinkSync(join(data, 'link')), 'old')
    writeFileSync(join(data, 'old'), 'changed')
    const swap =
      'cat /data/same; cat /data/other/moved; rm -r /data/sub; ln -s ../outside /data/sub; ls /deep; cat /deep/secret; echo 1 > /deep/x'
    const other = await shell.runToExit(swap, { mounts, uid: 7 })
    t.equal(other.stdout, 'changed', "another user's files stay protected")
    t.strictSame(readdirSync(join(top, 'outside')), ['secret'])
    const root = await shell.runToExit(swap, { mounts })
    t.equal(root.stdout, 'changednew\nmore\n', 'a symlink that replaces a mounted directory is not followed')
    t.strictSame(readdirSync(join(top, 'outside')), ['secret'])
    await shell.port.askOrThrow('removeVolume', { name: 'host' })
    t.equal(readFileSync(join(data, 'old'), 'utf8'), 'changed', "removing the volume keeps the host's files")
  }
)

t.test('block devices, character devices and FIFOs behave as special files', { skip: skipUnlessSymlinks }, async t => {
  const disk = { name: 'disk', files: {}, devices: { device: 8192 }, lasts: true, ifAbsent: true }
  await shell.port.askOrThrow('volume', disk)
  const mounts = [{ path: '/dev/xvda', volume: 'disk', subPath: 'device' }]
  const rows: [script: string, said: string][] = [
    [
      '[ -b /dev/xvda ] && echo yes; test ! -b /etc && echo no; [ -e /dev/xvda -a -f /dev/xvda ] || echo no file',
      'yes\nno\nno file\n'
    ],
    ['blockdev --getsize64 --getss /dev/xvda', '8192\n512\n'],
    ['ls -l /dev/xvda | cut -c1; stat -c %F /dev/xvda /dev/null', 'b\nblock special file\ncharacter special file\n'],
    [
      'echo hello | dd of=/dev/xvda status=none; printf J | dd of=/dev/xvda status=none; head -c 6 /dev/xvda',
      'Jello\n'
    ],
    ['dd if=/dev/xvda bs=4096 count=9 status=none | wc -c', '8192\n'],
    ['dd if=/dev/xvda bs=1 skip=8190 status=none | od -An -tx1', ' 00 00\n'],
    [
      'dd if=/dev/zero of=/dev/xvda bs=1024 count=9 2>&1 | head -1',
      "dd: error writing '/dev/xvda': No space left on device\n"
    ],
    ['echo x > /dev/xvda/file || echo failed', 'failed\n'],
    ['mknod /tmp/c c 1 3; [ -c /tmp/c ] && mkfifo /tmp/p && [ -p /tmp/p ] && echo made', 'made\n'],
    ['head -c 100 /dev/urandom | wc -c; head -c 3 /dev/zero | od -An -tx1', '100\n 00 00 00\n']
  ]
  for (const [script, expectedOutput] of rows)
    t.equal((await shell.runToExit(script, { mounts })).stdout, expectedOutput, script)
  t.match((await shell.runToExit('mknod /tmp/b b 1 1', { uid: 7 })).stderr, /Operation not permitted/)
  const top = testdir(t, { image: 'raw data' })
  symlinkSync(join(top, 'image'), join(top, 'target'))
  await shell.port.askOrThrow('volume', { name: 'published', files: {}, folder: join(top, 'target') })
  const script =
    '[ -b /dev/x ] && blockdev --getsize64 /dev/x; printf R | dd of=/dev/x status=none; printf 123456789 | dd of=/dev/x; cat /dev/x'
  t.equal((await shell.runToExit(script, { mounts: [{ path: '/dev/x', volume: 'published' }] })).stdout, '8\nRaw data')
  t.equal(readFileSync(join(top, 'image'), 'utf8'), 'Raw data', 'a file that a driver publishes acts as a block device')
})

t.test("chroot and nsenter switch to the node's root filesystem", async t => {
  await shell.port.askOrThrow('volume', { name: 'machine', isNode: true, files: { 'etc/hostname': 'worker-1\n' } })
  const mounts = [
    { path: '/host', volume: 'machine' },
    { path: '/rootfs', volume: 'machine', readOnly: true },
    { path: '/proc/1/root', volume: 'machine' }
  ]
  const files = { '/proc/1/status': 'CapEff:\t000001ffffffffff\n', '/etc/hostname': 'pod\n' }
  const rows: [script: string, said: string][] = [
    ['chroot /host cat /etc/hostname', 'worker-1\n'],
    [
      'chroot /host sh -c "mkdir /made; echo x > /made/file; ls /"; cat /host/made/file; ls /made',
      /^(bin\n)?(.|\n)*etc\nmade\n(.|\n)*x\n$/ as never
    ],
    [
      'x=$(chroot /host cat /etc/hostname); echo "<$x>"; echo "cat /etc/hostname" | chroot /host',
      '<worker-1>\nworker-1\n'
    ],
    [
      'nsenter -t 1 -m -u -i -n -- cat /etc/hostname; nsenter --target 1 --mount sh -c "exit 3"; echo $?',
      'worker-1\n3\n'
    ],
    ['nsenter --mount=/rootfs/proc/1/ns/mnt -- sh -c "echo y > /made/file"; cat /host/made/file', 'y\n'],
    ['chroot /none ls; echo $?; chroot /rootfs sh -c "echo z > /made/file"; cat /host/made/file', '125\ny\n']
  ]
  for (const [script, expectedOutput] of rows)
    t.match((await shell.runToExit(script, { mounts, files })).stdout, expectedOutput, script)
  t.match((await shell.runToExit('nsenter -t 1 -m ls')).stderr, /Permission denied/, 'nsenter fails without privileges')
})
