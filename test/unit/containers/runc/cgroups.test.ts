// Tests where cgroups are created and which values are written. Only the last test uses the real cgroup filesystem.

import '../../../support/root.js' // Without systemd, only root gets a cgroup.
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { ContainerCgroup } from '../../../../lib/containers/runc/cgroups/container-cgroup.js'
import { delegationOf } from '../../../../lib/containers/runc/cgroups/delegation.js'
import { type Hierarchy, parseHierarchies } from '../../../../lib/containers/runc/cgroups/hierarchies.js'
import { NodeCgroups } from '../../../../lib/containers/runc/cgroups/index.js'
import { cgroupSettings } from '../../../../lib/containers/runc/cgroups/limits.js'
import { runInUserNamespace } from '../../../../lib/io/namespace/node/index.js'
import { containerSkipReason } from '../../../e2e/containers/host-requirements.js'
import { skipUnlessLinux } from '../../../support/prerequisites.js'

const skip = skipUnlessLinux
const unlimited = { cpuShares: 2, cpuPeriodMicros: 100_000 }
const limited = { cpuShares: 1024, cpuPeriodMicros: 100_000, cpuQuotaMicros: 50_000, memoryLimitBytes: 4096 }

t.test('resource limits map to the right cgroup v1 and v2 files', async t => {
  const written = (...args: Parameters<typeof cgroupSettings>) =>
    cgroupSettings(...args).map(({ file, value }) => `${file}=${value}`)
  const always = ['memory.swap.max=0', 'memory.oom.group=1']
  t.strictSame(written(2, unlimited), ['cpu.weight=1', 'cpu.max=max 100000', 'memory.max=max', ...always])
  t.strictSame(written(2, limited), ['cpu.weight=39', 'cpu.max=50000 100000', 'memory.max=4096', ...always])
  t.strictSame(written(1, limited), [
    ...['cpu.shares=1024', 'cpu.cfs_period_us=100000', 'cpu.cfs_quota_us=50000'],
    ...['memory.memsw.limit_in_bytes=-1', 'memory.limit_in_bytes=4096', 'memory.memsw.limit_in_bytes=4096']
  ])
})

t.test("a process's cgroups are found from its cgroup and mountinfo files", async t => {
  const mount = (root: string, at: string, type: string, options = 'rw') =>
    `1 2 0:3 ${root} /sys/fs/${at} rw shared:4 - ${type} x ${options}`
  const rows: [cgroup: string, mounts: string[], found: string[]][] = [
    ['0::/user.slice/a b.scope', [mount('/', 'cgroup', 'cgroup2')], ['2 /sys/fs/cgroup/user.slice/a b.scope']],
    ['0::/', [mount('/', 'cgroup', 'cgroup2')], ['2 /sys/fs/cgroup']],
    ['0::/../other', [mount('/', 'cgroup', 'cgroup2')], []],
    ['0::/a', [mount('/', 'elsewhere', 'cgroup2')], []],
    ['3:memory:/docker/a', [mount('/docker/a', 'cgroup/memory', 'cgroup', 'rw,memory')], ['1 /sys/fs/cgroup/memory']],
    [
      '2:cpu,cpuacct:/a\n1:pids:/b\n0::/c',
      [mount('/', 'cgroup/cpu,cpuacct', 'cgroup', 'rw,cpu,cpuacct'), mount('/', 'cgroup/unified', 'cgroup2')],
      ['1 /sys/fs/cgroup/cpu,cpuacct/a', '2 /sys/fs/cgroup/unified/c']
    ]
  ]
  for (const [cgroup, mounts, found] of rows)
    t.strictSame(
      parseHierarchies(cgroup, mounts.join('\n')).map(({ version, directory }) => `${version} ${directory}`),
      found,
      cgroup
    )
})

/** Creates a fake cgroup v2 directory with the given files. */
function fakeCgroup(t: Test, files: Record<string, string>): Hierarchy & { read(name: string): string } {
  const mountPoint = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-cgroups-'))
  t.teardown(() => fs.rmSync(mountPoint, { recursive: true }))
  const directory = path.join(mountPoint, 'own.scope')
  fs.mkdirSync(directory)
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(directory, name), text)
  return {
    version: 2,
    controllers: [],
    mountPoint,
    directory,
    read: name => fs.readFileSync(path.join(directory, name), 'utf8')
  }
}

function mockNode() {
  const calls: string[] = []
  const run = async (argv: readonly string[]) => String(calls.push(argv.join(' ')))
  const kill = (...numbers: number[]) => void calls.push(`kill ${numbers.join(' ')}`)
  return { calls, run, kill, toHostPath: (inside: string) => inside, addExitScript: () => undefined }
}

t.test("controllers are enabled in the parent of the cluster's leaf cgroup", { skip }, async t => {
  const own = fakeCgroup(t, { 'cgroup.type': 'domain', 'cgroup.procs': '', 'cgroup.controllers': 'memory pids\n' })
  const leaf = path.join(own.directory, `kabuki-${process.pid}`)
  fs.mkdirSync(leaf)
  const { cgroup } = delegationOf([{ ...own, directory: leaf }])
  t.strictSame(cgroup, {
    version: 2,
    path: '/own.scope',
    directories: [own.directory],
    controllers: { memory: own.directory }
  })
  t.equal(own.read('cgroup.subtree_control'), '+memory')
})

t.test('a cgroup that contains unrelated processes is not modified', { skip }, async t => {
  const own = fakeCgroup(t, {
    'cgroup.type': 'domain',
    'cgroup.procs': `${process.pid}\n1\n`,
    'cgroup.controllers': 'cpu memory\n'
  })
  const node = mockNode()
  const cgroups = await NodeCgroups.open(node, 'worker-1', [own])
  t.equal(fs.readdirSync(own.directory).length, 3)
  const container = cgroups.create('a', limited)
  t.equal(container.path, undefined)
  t.match(container.events, [
    { reason: 'LimitsNotEnforced', message: /^The cpu and memory limits are not enforced: .*systemd-run/ }
  ])
  t.strictSame(cgroups.create('b', unlimited).events, [])
  t.throws(() => container.resize(limited), /not enforced/)
  t.ok(container.usage(process.pid).memoryBytes > 10 << 20, 'usage is measured from /proc instead')
  cgroups.freezer.setNodeFrozen(true)
  cgroups.freezer.setNodeFrozen(false)
  t.strictSame(node.calls, [`mount -n -o remount,bind,ro ${own.mountPoint}`, 'kill 19 -1', 'kill 18 -1'])
})

t.test(
  'with only the memory controller, the memory limit is enforced and the CPU limit causes a warning',
  { skip },
  async t => {
    const { directory, read } = fakeCgroup(t, {
      'memory.max': '',
      'memory.current': '3000\n',
      'memory.stat': 'active_file 7\ninactive_file 1000\n',
      'memory.events': 'oom 2\noom_kill 1\noom_group_kill 0\n',
      'cpu.stat': 'usage_usec 1500000\nuser_usec 1\n'
    })
    const cgroup = { version: 2, path: '/a', directories: [directory], controllers: { memory: directory } } as const
    const container = new ContainerCgroup({ cgroup, advice: 'ask for it' }, limited, () => '/proc')
    t.equal(read('memory.max'), '4096')
    t.match(container.events, [{ message: 'The cpu limit is not enforced: ask for it' }])
    t.strictSame(container.usage(0), { cpuSeconds: 1.5, memoryBytes: 2000 })
    t.ok(container.wasOomKilled())
    t.throws(() => container.resize({ ...unlimited, memoryLimitBytes: 1999 }), /below current usage \(2000\)/)
    container.resize({ ...unlimited, memoryLimitBytes: 8192 })
    t.equal(read('memory.max'), '8192')
  }
)

t.test(
  "real containers are measured, frozen and limited with this system's cgroups",
  { skip: containerSkipReason() ?? false },
  async t => {
    const folder = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-cgroups-'))
    t.teardown(() => fs.rmSync(folder, { recursive: true }))
    const fixture = fileURLToPath(new URL('fixture-cgroups.js', import.meta.url))
    const {
      path: cgroupPath,
      events,
      killed,
      ...observed
    } = JSON.parse(await runInUserNamespace([process.execPath, fixture, folder]))
    t.strictSame(observed, { isMeasured: true, isFrozen: true, isThawed: true })
    if (events.length > 0)
      t.pass('a container over its memory limit is killed', { skip: `NO CGROUP HERE: ${events[0].message}` })
    else t.strictSame(killed, { code: 137, greedy: true, busy: false })
    const own = parseHierarchies(
      ...(['cgroup', 'mountinfo'].map(name => fs.readFileSync(`/proc/self/${name}`, 'utf8')) as [string, string])
    )
    const nodeCgroups = own.map(({ directory, mountPoint }) =>
      path.join(cgroupPath?.[0] === '/' ? mountPoint : directory, cgroupPath ?? 'busy/a', '..')
    )
    t.strictSame(nodeCgroups.filter(fs.existsSync), [])
  }
)
