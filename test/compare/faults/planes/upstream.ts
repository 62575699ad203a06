// Runs probes against upstream's own programs, on emulated machines. This process must have its own network
// (`rerunInOwnNetwork`).

import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { Lab, type Machine, nodeImage } from '../../../../build/emulated-machines/index.js'
import { HttpsClient } from './https-client.js'
import {
  containerMarker,
  controlMachines,
  type LiveRestore,
  leasePath,
  type Plane,
  type PlaneFault,
  type PlaneOptions,
  read,
  revisionBump,
  waitUntil
} from './plane.js'
import { apiPort, etcdUrl, podRangeOf, UpstreamCommands } from './upstream-commands.js'
import { UpstreamService } from './upstream-service.js'

/**
 * Each member has a file system of its own, which a probe can fill. It holds etcd's two preallocated log files of 64
 * MB.
 */
const diskSize = '256m'
/** No machine has this hardware address, so packets that are sent to it are lost. */
export const nobody = '02:00:00:00:00:ff'
/** Prints the status file of each process that is the first of a nested PID namespace. */
const listContainers = `grep -slP '^NSpid:\\t\\d+\\t1$' /proc/[0-9]*/status`
const electedRoles = ['controller-manager', 'scheduler'] as const

export class UpstreamPlane extends HttpsClient implements Plane {
  readonly webImage = nodeImage('nginx')
  readonly shellImage = nodeImage('busybox')
  readonly #options: PlaneOptions
  readonly #machines = new Map<string, Machine>()
  readonly #services = new Map<string, UpstreamService>()
  readonly #repairs: (() => unknown)[] = []
  readonly #controls: Machine[] = []
  #commands: UpstreamCommands

  constructor(options: PlaneOptions) {
    super()
    this.#options = options
  }

  async use<T>(work: () => Promise<T>): Promise<T> {
    const lab = await Lab.start()
    try {
      await this.#start(lab).catch(error => {
        const logs = [...this.#services].map(([name, { recentLog }]) => `${name}: ${recentLog}`)
        throw new Error(`${error.message}\n${logs.join('\n')}`)
      })
      return await work()
    } finally {
      await Promise.all([...this.#services.values()].map(service => service.stop('SIGKILL')))
      await lab.stop()
    }
  }

  async inject(fault: PlaneFault): Promise<void> {
    if (fault.action === 'partition') return this.#partition(this.#machines.get(fault.target), fault.direction)
    if (fault.action === 'lose') return this.#losePackets(this.#machines.get(fault.target), fault.share)
    if (fault.action === 'reboot') return this.#machines.get(fault.target).kill()
    if (fault.action === 'power-off') return this.#powerOff(this.#machines.get(fault.target))
    if (fault.target.endsWith('/containers')) return this.#breakRuntime(fault)
    const service = this.#services.get(fault.target)
    this.#repairs.push(() => service.start())
    if (fault.action === 'kill') await service.stop('SIGKILL')
    if (fault.action === 'stop') void service.stop('SIGTERM')
    if (fault.action === 'pause') service.signal('SIGSTOP')
    if (fault.action === 'restart') service.signal('SIGKILL')
    if (fault.action === 'slow-disk') this.#delaySyncs(service, fault.delayMs)
    if (fault.action === 'fill-disk') await this.#fillDisk(service.machine)
  }

  async heal(component?: string): Promise<void> {
    if (component !== undefined) return this.#services.get(component).start()
    await Promise.all(this.#repairs.splice(0).map(repair => repair()))
  }

  async storeLeader(): Promise<string | undefined> {
    const leads = await Promise.all(
      this.#controls.map(machine => this.#statusOf(machine).then(status => status?.leads))
    )
    return controlMachines[leads.indexOf(true)]
  }

  async runningContainers(): Promise<string[]> {
    const nodes = [...this.#machines.values()].filter(machine => !this.#controls.includes(machine))
    const command = `${listContainers} | sed 's/status$/environ/' | xargs -r grep -sahoz '^${containerMarker}=.*'`
    const results = await Promise.all(nodes.map(machine => machine.attempt(command)))
    return results.flatMap(({ stdout }) => stdout.split('\0').flatMap(variable => variable.split('=')[1] ?? []))
  }

  /** Unless the restore is live, it follows kubernetes.io, and stops the API servers and other components too. */
  async backUp(): Promise<(live?: LiveRestore) => Promise<void>> {
    const [first] = this.#controls
    const file = join(first.directory, 'backup')
    await first.run(['etcdctl', `--endpoints=${etcdUrl(first)}`, 'snapshot', 'save', file])
    return async live => {
      const isStopped = ([name]) => name.startsWith('control-') && (live === undefined || name.endsWith('/store'))
      const services = [...this.#services].filter(isStopped).map(([, service]) => service)
      const bump = live?.isBumped ? [`--bump-revision=${revisionBump}`, '--mark-compacted'] : []
      const restoreMember = async (machine: Machine) => {
        await machine.run(['rm', '-r', 'disk/etcd'])
        await machine.run(['etcdutl', 'snapshot', 'restore', file, ...bump, ...this.#commands.memberFlags(machine)])
      }
      await Promise.all(services.map(service => service.stop('SIGKILL')))
      await Promise.all(this.#controls.map(restoreMember))
      for (const service of services) service.start()
      if (live === undefined) await this.#waitForApiServers()
    }
  }

  async #start(lab: Lab): Promise<void> {
    this.ownAddress = lab.attachSelf()
    for (const name of controlMachines) this.#controls.push(await lab.machine(name))
    this.#commands = new UpstreamCommands(this.#controls, this.#options)
    const servers = this.#controls.slice(0, 2)
    const urls = servers.map(({ address }) => `https://${address}:${apiPort}`)
    this.connect(urls, this.#commands.credentialsOf('admin', ['system:masters']))
    for (const machine of this.#controls) {
      await machine.run(`mkdir disk; mount -t tmpfs -o size=${diskSize} tmpfs disk`)
      this.#run(machine, 'store')
    }
    await this.#placeStoreLeader()
    for (const machine of servers) this.#run(machine, 'apiserver')
    await this.#waitForApiServers()
    for (const machine of servers) {
      this.#run(machine, 'balancer')
      for (const role of electedRoles) this.#run(machine, role)
      for (const role of electedRoles) await waitUntil(this, `a ${role} leads`, () => read(this, leasePath(role)))
    }
    await this.#startNodes(lab)
    await this.#placeStoreLeader()
  }

  async #startNodes(lab: Lab): Promise<void> {
    const nodes: Machine[] = []
    for (let index = 0; index < this.#options.nodes; index++) {
      const machine = await lab.node(`worker-${index + 1}`)
      nodes.push(machine)
      for (const role of ['balancer', 'kubelet', ...(this.#options.hasProxies ? ['kube-proxy'] : [])])
        this.#run(machine, role, index)
    }
    for (const machine of nodes) {
      for (const [index, other] of nodes.entries()) if (other !== machine) machine.route(podRangeOf(index), other)
      await waitUntil(this, `${machine.name} accepts pods`, async () => {
        const node = await read(this, `/api/v1/nodes/${machine.name}`)
        return node !== undefined && node.spec.taints === undefined
      })
    }
  }

  #run(machine: Machine, role: string, index = 0): void {
    this.#machines.set(machine.name, machine)
    this.#services.set(`${machine.name}/${role}`, new UpstreamService(machine, this.#commands[role](machine, index)))
  }

  async #waitForApiServers(): Promise<void> {
    for (const server of [0, 1]) {
      const isReady = async () =>
        (await this.send({ method: 'GET', path: '/readyz', server, timeoutS: 3 })).status === 200
      await waitUntil(this, `API server ${server} is ready`, isReady)
    }
  }

  #placeStoreLeader(): Promise<void> {
    const wanted = this.#controls[2]
    return waitUntil(this, 'control-2 leads the store', async () => {
      const status = await this.#statusOf(wanted)
      if (status?.hasLeader && !status.leads)
        await wanted.attempt([
          'etcdctl',
          `--endpoints=${this.#controls.map(etcdUrl)}`,
          'move-leader',
          BigInt(status.id).toString(16)
        ])
      return status?.leads
    })
  }

  async #statusOf(machine: Machine) {
    try {
      const response = await fetch(`${etcdUrl(machine)}/v3/maintenance/status`, {
        method: 'POST',
        signal: AbortSignal.timeout(500)
      })
      const { header, leader } = await response.json()
      return { id: header.member_id, hasLeader: leader !== undefined, leads: leader === header.member_id }
    } catch {
      return undefined
    }
  }

  /** The machine boots again at once, but nothing of Kubernetes runs on it. */
  async #powerOff(machine: Machine): Promise<void> {
    const services = [...this.#services.values()].filter(service => service.machine === machine)
    await Promise.all(services.map(service => service.stop('SIGKILL')))
    await machine.kill()
    this.#repairs.push(() => Promise.all(services.map(service => service.start())))
  }

  /** The commands run in the machine's own namespaces, and see only its processes. */
  async #breakRuntime({ action, target }: PlaneFault): Promise<void> {
    const machine = this.#machines.get(target.split('/')[0])
    if (action === 'pause') {
      await machine.run('pkill -STOP -x containerd')
      this.#repairs.push(() => machine.run('pkill -CONT -x containerd'))
      return
    }
    if (action !== 'kill') throw new Error(`a runtime can be killed or paused, but there is no ${action}`)
    await machine.run(`pkill -KILL -x containerd; ${listContainers} | cut -d/ -f3 | xargs -r kill -KILL`)
    const command = ['containerd', '--config', '/run/lab/containerd.toml']
    this.#repairs.push(() => this.#services.set(target, new UpstreamService(machine, command)))
  }

  async #partition(machine: Machine, direction?: 'to' | 'from'): Promise<void> {
    const others = this.#controls.filter(other => other !== machine)
    const links = others.flatMap(other => [
      ...(direction === 'to' ? [] : [[machine, other]]),
      ...(direction === 'from' ? [] : [[other, machine]])
    ])
    const onEach = (verb: string) =>
      Promise.all(
        links.map(([from, to]) =>
          from.run(`ip neighbour ${verb} ${to.address} dev eth0 lladdr ${nobody} nud permanent`)
        )
      )
    await onEach('replace')
    this.#repairs.push(() => onEach('delete'))
  }

  /** The receiver drops them, because a sender would get an error for its own drop. */
  async #losePackets(machine: Machine, share: number): Promise<void> {
    const links = this.#controls.flatMap(other => [
      [machine, other],
      [other, machine]
    ])
    const rule = `-m statistic --mode random --probability ${share} -j DROP`
    const onEach = (verb: string) =>
      Promise.all(links.map(([from, to]) => to.run(`iptables -w ${verb} INPUT -s ${from.address} ${rule}`)))
    await onEach('-I')
    this.#repairs.push(() => onEach('-D'))
  }

  #delaySyncs({ pid }: UpstreamService, delayMs: number): void {
    const calls = 'fsync,fdatasync'
    const args = ['--follow-forks', `--attach=${pid}`, `--trace=${calls}`, `--inject=${calls}:delay_enter=${delayMs}ms`]
    const tracer = spawn('strace', args, { stdio: 'ignore' })
    this.#repairs.push(() => tracer.kill())
  }

  async #fillDisk(machine: Machine): Promise<void> {
    await machine.attempt('cat /dev/zero >disk/filler')
    this.#repairs.push(() => machine.run('rm disk/filler'))
  }
}
