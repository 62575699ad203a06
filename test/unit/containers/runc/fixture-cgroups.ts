// Runs containers with the host's shell in cgroups, and prints the results as JSON. It must run as root of a user
// namespace.

import * as fs from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { NodeCgroups } from '../../../../lib/containers/runc/cgroups/index.js'
import { NodeNamespaces } from '../../../../lib/containers/runc/node/index.js'

const limits = { cpuShares: 2, cpuPeriodMicros: 100_000, cpuQuotaMicros: 50_000, memoryLimitBytes: 32 << 20 }
const pollIntervalMs = 50
const pollsMax = 1200

const node = await NodeNamespaces.open(process.argv[2] as string)
const cgroups = await NodeCgroups.open(node, 'worker-1')

async function until(condition: () => boolean): Promise<boolean> {
  for (let polls = 0; polls < pollsMax && !condition(); polls++) await setTimeout(pollIntervalMs)
  return condition()
}

async function run(id: string, script: string) {
  const cgroup = cgroups.create(id, limits)
  const bundle = `${node.scratchFolder}/${id}`
  fs.mkdirSync(`${bundle}/rootfs`, { recursive: true })
  const system = ['/usr', '/bin', '/lib', '/lib64'].filter(at => fs.existsSync(at))
  const spec = {
    ociVersion: '1.0.2',
    root: { path: 'rootfs' },
    process: { user: { uid: 0, gid: 0 }, cwd: '/', env: ['PATH=/usr/bin:/bin'], args: ['sh', '-c', script] },
    mounts: [
      { destination: '/proc', type: 'proc', source: 'proc' },
      { destination: '/dev', type: 'tmpfs', source: 'tmpfs', options: ['mode=755'] },
      ...system.map(at => ({ destination: at, type: 'bind', source: at, options: ['rbind', 'ro'] }))
    ],
    linux: { namespaces: [{ type: 'pid' }, { type: 'mount' }], cgroupsPath: cgroup.path }
  }
  fs.writeFileSync(`${bundle}/config.json`, JSON.stringify(spec))
  const flags = ['--keep', '--no-new-keyring', '--pid-file', `${bundle}/pid`, '--bundle', bundle]
  const { exited, stdout, stderr } = await node.start([
    'runc',
    '--root',
    `${node.runFolder}/runc`,
    '--rootless=true',
    'run',
    ...flags,
    id
  ])
  stdout.resume()
  stderr.pipe(process.stderr)
  return { cgroup, exited, bundle }
}

const busy = await run('busy', 'while :; do echo >>/count; done')
const count = (): number => fs.statSync(`${busy.bundle}/rootfs/count`, { throwIfNoEntry: false })?.size ?? 0
await until(() => count() > 0 && fs.existsSync(`${busy.bundle}/pid`))
const usage = () => busy.cgroup.usage(Number(fs.readFileSync(`${busy.bundle}/pid`, 'utf8')))
const isMeasured = await until(() => usage().cpuSeconds > 0 && usage().memoryBytes > 0)

let killed: object | undefined
if (busy.cgroup.events.length === 0) {
  busy.cgroup.resize({ ...limits, memoryLimitBytes: 64 << 20 })
  const greedy = await run('greedy', 'exec dd if=/dev/zero of=/dev/null bs=64M count=1')
  killed = { code: await greedy.exited, greedy: greedy.cgroup.wasOomKilled(), busy: busy.cgroup.wasOomKilled() }
  await greedy.cgroup.remove()
}

/**
 * Returns a check that the container has written nothing for three polls, which is longer than one CPU quota period.
 */
function isStill(): () => boolean {
  const counts: number[] = []
  return () => counts.push(count()) > 3 && counts.at(-4) === counts.at(-1)
}
cgroups.freezer.setNodeFrozen(true)
const isFrozen = await until(isStill())
const before = count()
cgroups.freezer.setNodeFrozen(false)
const isThawed = await until(() => count() > before)

cgroups.freezer.setNodeFrozen(true) // A machine may be killed while it is paused.
node.close()
await node.ended
console.log(
  JSON.stringify({ path: busy.cgroup.path, events: busy.cgroup.events, isMeasured, killed, isFrozen, isThawed })
)
