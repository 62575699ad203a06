// Upstream machine: namespaces and a cgroup in which upstream's kubelet and containerd run (upstream-node.ts) without changing the host.
//
// A kubelet writes settings of the whole kernel, makes `/kubepods`, and fills /var and /run. Here it finds those settings as it wants them, and the
// others read-only, like the host's root. Its network has loopback and no way out.
// Guarantee: when this process ends, however, all on the machine ends, and its cgroups and files are removed.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { unpacked } from '../build/debian.js'
import { shellWord } from '../lib/cluster/index.js'

export type Order = { readonly start: number } | 'remove'
export type Answer = { readonly ms: number } | { readonly error: string }

const nodeName = 'upstream'
const nodeIp = '198.18.0.2' // A kubelet refuses loopback's.
const ofKubernetes = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet']
/** As `setupKernelTunables` of the kubelet wants them. */
const kernelSettings =
  'vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000'

/** The folder of a program: on the PATH, or else in Debian's package. */
export const folderOf = (program: string, debian: string, folder: string): string => onPath(program) ?? path.join(unpacked(debian), folder)

const onPath = (program: string): string | undefined =>
  process.env.PATH?.split(path.delimiter).find(folder => fs.existsSync(path.join(folder, program)))

interface Hierarchy {
  readonly folder: string
  /** Of `mount`. */
  readonly options: string
  /** The cgroup of this process. The machine's is below it, so limits of the benchmark hold for both sides. */
  readonly own: string
}

const hierarchies = (): Hierarchy[] =>
  [...fs.readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:(.*?):(.*)$/gm)].map(([, controllers = '', own = '']) => ({
    folder: `/sys/fs/cgroup/${controllers.replace('name=', '') || 'unified'}`,
    options: controllers === '' ? '-t cgroup2' : `-t cgroup -o ${controllers.replace('name=', 'none,name=')}`,
    own
  }))

/** Stays on the host, to clean up. Its arguments are words of the shell. */
const outerScript = (cgroups: string, directory: string): string => `(
  set -e
  for group in ${cgroups}; do
    mkdir "$group"
    for file in cpuset.cpus cpuset.mems; do [ ! -e "$group/$file" ] || cat "$group/../$file" >"$group/$file"; done
    echo 0 >"$group/cgroup.procs"
  done
  exec unshare --mount --net --uts --ipc --cgroup --pid --fork --mount-proc --kill-child "$@"
)
find ${cgroups} -depth -type d -delete
rm -rf ${directory}`

/** The machine's first process. It waits for Node, and reaps the shims that containerd leaves to it. */
const innerScript = (all: readonly Hierarchy[]): string => `cd "$TMPDIR"
echo ${nodeName} >/proc/sys/kernel/hostname
ip link set lo up; ip address add ${nodeIp}/32 dev lo
mount -t sysfs -o ro sysfs /sys; mount -t tmpfs tmpfs /sys/fs/cgroup
${all.map(({ folder, options }) => `mkdir ${folder}; mount ${options} cgroup ${folder}`).join('\n')}
mkdir lib log; mount --bind lib /var/lib; mount --bind log /var/log; mount --bind . "$TMPDIR"; mount -t tmpfs tmpfs /run
mount --bind /proc/sys /proc/sys; mount --bind /proc/sys/net /proc/sys/net; mount -o remount,bind,ro /proc/sys
for setting in ${kernelSettings}; do
  file=/run/$(basename "\${setting%=*}"); echo "\${setting#*=}" >"$file"; mount --bind "$file" "/proc/sys/\${setting%=*}"
done
mount -o remount,bind,ro /; mount --make-rshared /
"$@"; exit`

export class UpstreamMachine {
  readonly pid: number
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>

  private constructor(child: ChildProcess) {
    this.#child = child
    this.pid = child.pid as number
    this.#ended = once(child, 'exit')
  }

  /** Resolves when its node takes pods. Throws why it cannot run here. `env` has the runc to use on its PATH. */
  static async start(env: NodeJS.ProcessEnv): Promise<UpstreamMachine> {
    if (process.getuid?.() !== 0) throw new Error('a kubelet needs root')
    const missing = ofKubernetes.filter(program => onPath(program) === undefined)
    if (missing.length > 0) throw new Error(`not on the PATH: ${missing.join(', ')}`)
    const all = hierarchies().filter(({ folder }) => fs.existsSync(folder))
    if (!all.some(({ folder }) => folder.endsWith('/memory')))
      throw new Error('its cgroup is set up only where the controllers are of cgroup v1')
    const PATH = [env.PATH, folderOf('etcd', 'etcd-server', 'usr/bin'), folderOf('containerd', 'containerd', 'usr/bin')].join(
      path.delimiter
    )
    const cni = folderOf('host-local', 'containernetworking-plugins', 'usr/lib/cni')
    const TMPDIR = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-machine-'))
    const cgroups = all.map(({ folder, own }) => shellWord(path.join(folder, own, path.basename(TMPDIR)))).join(' ')
    const node = [process.execPath, fileURLToPath(new URL('./upstream-node.js', import.meta.url)), nodeName, nodeIp, cni]
    const machine = new UpstreamMachine(
      spawn('sh', ['-c', outerScript(cgroups, shellWord(TMPDIR)), 'sh', 'sh', '-ec', innerScript(all), 'sh', ...node], {
        env: { PATH, TMPDIR },
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
        detached: true // Ctrl-C is not to end what cleans up.
      })
    )
    try {
      await machine.#answer()
      return machine
    } catch (error) {
      await machine.stop()
      throw error
    }
  }

  /** Resolves to the milliseconds until the pods were Ready. */
  ask(order: Order): Promise<number> {
    this.#child.send(order)
    return this.#answer()
  }

  async stop(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect()
    await this.#ended
  }

  async #answer(): Promise<number> {
    const ended = this.#ended.then(() => [{ error: 'the machine of upstream’s kubelet ended' }])
    const [answer] = (await Promise.race([once(this.#child, 'message'), ended])) as [Answer]
    if ('error' in answer) throw new Error(answer.error)
    return answer.ms
  }
}
