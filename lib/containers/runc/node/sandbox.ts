// A sandbox holds the resources that the containers of one pod share. These are the network, IPC and UTS namespaces,
// /dev/shm, the hosts, hostname and resolv.conf files, and optionally a PID namespace.
//
// A sleeping process on the node keeps the namespaces alive, so no pause image is pulled. Containers cannot see that
// process.

import { once } from 'node:events'
import * as fs from 'node:fs'
import type { RuntimeEvent, SandboxConfig, SandboxReport } from '../../../kubernetes/kubelet/index.js'
import type { PodNetwork } from '../../pod-network/node/index.js'
import type { OciMount, SpecInputs } from '../index.js'
import { type NodeNamespaces, shellQuote } from './node-namespaces.js'

export const bindMount = (source: string, destination: string, isReadOnly = false): OciMount => ({
  destination,
  type: 'bind',
  source,
  options: ['rbind', 'rprivate', isReadOnly ? 'ro' : 'rw']
})

export const nodeShmOf = (node: NodeNamespaces): string => `${node.runFolder}/shm`

/** Returns a shell command that mounts a tmpfs for /dev/shm at `folder`. */
export const mountShmScript = (folder: string): string =>
  `${shellQuote(['mount', '-n', '-t', 'tmpfs', '-o', 'nosuid,nodev,noexec,mode=1777,size=65536k,X-mount.mkdir', 'shm', folder])}`

/**
 * The init process of a shared PID namespace. It detaches from the host's filesystem, prints its node-level PID and
 * reaps orphans. The symlinks let `umount` run after `pivot_root`.
 */
const pauseScript = `read pid _ </proc/self/stat
for name in /*; do set -- "$@" ".old$name"; done
mount -n -t tmpfs -o size=64k pause /sys && cd /sys && mkdir .old && ln -s "$@" . && pivot_root . .old && umount -ncl /.old || exit
echo $pid; trap : CHLD; while :; do read _; jobs; done
`

export class Sandbox {
  readonly config: SandboxConfig
  /** Resolves when the sandbox has been created, and rejects if that fails. */
  readonly ready: Promise<SandboxReport>
  readonly #node: NodeNamespaces
  readonly #network: PodNetwork
  readonly #etcFolder: string // These files are on disk because containers may write to them.
  readonly #shm: string
  #holderPid: number | undefined
  #pausePid: number | undefined
  #stopped: Promise<void> | undefined

  /** The sandbox is created once `previousStopped` has resolved. */
  constructor(
    node: NodeNamespaces,
    network: PodNetwork,
    config: SandboxConfig,
    previousStopped: Promise<void> | undefined
  ) {
    this.config = config
    this.#node = node
    this.#network = network
    this.#etcFolder = fs.mkdtempSync(`${node.scratchFolder}/pod-`)
    this.#shm = config.hostIpc ? nodeShmOf(node) : `${node.runFolder}/shm-${this.#etcFolder.slice(-6)}`
    this.ready = (previousStopped ?? Promise.resolve()).then(() => this.#create())
  }

  get isStopped(): boolean {
    return this.#stopped !== undefined
  }

  /** True if a process that held the sandbox's namespaces has been killed from the host. */
  get isLost(): boolean {
    return [this.#holderPid, this.#pausePid].some(
      pid => pid !== undefined && !fs.existsSync(this.#node.toHostPath(`/proc/${pid}/ns/uts`))
    )
  }

  get report(): SandboxReport {
    const { pod, hostNetwork, hostPid } = this.config
    const hasNetwork = !hostNetwork && this.#holderPid !== undefined && !this.isStopped
    const message = "hostPID shows only this pod's processes, because the node's processes can access host files"
    const events: readonly RuntimeEvent[] = hostPid ? [{ type: 'Warning', reason: 'PrivilegesWithheld', message }] : []
    return {
      pod,
      events,
      ...(hasNetwork && { networkNamespace: this.#node.toHostPath(`/proc/${this.#holderPid}/ns/net`) })
    }
  }

  get namespaces(): SpecInputs['namespaces'] {
    const namespaceDir = `/proc/${this.#holderPid}/ns`
    return {
      uts: `${namespaceDir}/uts`,
      ...(!this.config.hostNetwork && { network: `${namespaceDir}/net` }),
      ...(!this.config.hostIpc && { ipc: `${namespaceDir}/ipc` }),
      ...(this.#pausePid !== undefined && { pid: `/proc/${this.#pausePid}/ns/pid` })
    }
  }

  mounts(isRootReadOnly: boolean): readonly OciMount[] {
    const file = (name: string, isReadOnly: boolean): OciMount =>
      bindMount(`${this.#etcFolder}/${name}`, `/etc/${name}`, isReadOnly)
    return [
      bindMount(this.#shm, '/dev/shm'),
      file('hosts', false),
      file('hostname', isRootReadOnly),
      file('resolv.conf', isRootReadOnly)
    ]
  }

  /**
   * Prevents new containers from starting, and destroys the sandbox once its existing containers have ended. It never
   * rejects.
   */
  stop(containersEnded?: Promise<unknown>): Promise<void> {
    this.#stopped ??= Promise.allSettled([this.ready, containersEnded]).then(() =>
      this.#destroy().catch(() => undefined)
    )
    return this.#stopped
  }

  async #create(): Promise<SandboxReport> {
    const { pod, hosts, resolvConf, hostNetwork, hostIpc, hostPid, sharesProcesses, hasOwnUsers } = this.config
    if (hasOwnUsers)
      throw new Error('hostUsers: false is not supported: all pods share the user namespace of the cluster')
    for (const [name, text] of Object.entries({ hosts, hostname: `${pod.hostname}\n`, 'resolv.conf': resolvConf })) {
      fs.writeFileSync(`${this.#etcFolder}/${name}`, text)
      fs.chmodSync(`${this.#etcFolder}/${name}`, 0o644)
    }
    const flags = ['--uts', ...(hostNetwork ? [] : ['--net']), ...(hostIpc ? [] : ['--ipc'])]
    const holderCommand = shellQuote(['unshare', ...flags, 'sh', '-c', 'sleep 2147483647 >/dev/null 2>&1 & echo $!'])
    this.#holderPid = Number(
      await this.#node.script(hostIpc ? holderCommand : `${mountShmScript(this.#shm)}\n${holderCommand}`)
    )
    if (hostNetwork) await this.#network.shareHostNetwork()
    else await this.#network.attach(pod.uid, pod.ip, this.#holderPid)
    if (sharesProcesses || hostPid) await this.#startPause()
    return this.report
  }

  async #startPause(): Promise<void> {
    const process = await this.#node.start(['unshare', '--mount', '--pid', '--fork', 'env', '-i', 'sh'])
    process.stdin.write(`PATH=${shellQuote([this.#node.path])}\n${pauseScript}`)
    const failed = process.stderr
      .toArray()
      .then(chunks => Promise.reject(new Error(`cannot share a pid namespace: ${chunks.join('')}`)))
    const [pidOutput] = await Promise.race([once(process.stdout, 'data'), failed])
    this.#pausePid = Number(String(pidOutput))
  }

  async #destroy(): Promise<void> {
    const { pod, hostNetwork, hostIpc } = this.config
    if (!hostNetwork && this.#holderPid !== undefined) await this.#network.detach(pod.uid)
    this.#node.kill(9, ...[this.#holderPid, this.#pausePid].filter(pid => pid !== undefined))
    const remove = shellQuote(['rm', '-rf', this.#etcFolder])
    await this.#node.script(
      hostIpc ? remove : `${remove}\n${shellQuote(['umount', '-ncl', this.#shm])}\n${shellQuote(['rmdir', this.#shm])}`
    )
  }
}
