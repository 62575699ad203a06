// Runs a control plane of several kabuki processes that form one cluster. Each runs on its own lab machine, next to an
// etcd member.
//
// They are started as an administrator would start them. All list the etcd members in the same order, so most use a
// member on another machine.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { Machine } from './machine.js'
import type { Lab } from './network-of-machines.js'
import type { LabProgram } from './running-program-handle.js'

export interface ControlPlaneMember {
  readonly machine: Machine
  readonly dataDir: string
  /** The API server's URL. */
  readonly url: string
  /** How far the member's wall clock is ahead. */
  readonly skewMs: number
  /** The member's most recent `kabuki up` process. */
  kabuki?: LabProgram
}

interface ControlPlaneOptions {
  /** The clock skew of each machine. The default is three machines without skew. */
  readonly skewsMs?: readonly number[]
  /** Extra arguments for each `kabuki up`, which runs in its machine's directory. */
  readonly args?: readonly string[]
}

const bundle = fileURLToPath(new URL('../../bundle/kabuki.js', import.meta.url))
const apiPort = 6443
const keysFile = 'member.keys'
const etcdMsMax = 120_000
const pollMs = 200

/**
 * A time namespace does not affect the wall clock, so every thread preloads a module that shifts `Date.now`. OpenSSL
 * still sees the real time.
 */
const clockSkewFlag = (ms: number): string =>
  `--import=data:text/javascript,${encodeURIComponent(`const{now}=Date;Date.now=()=>now()+${ms}`)}`

export class ControlPlane {
  readonly members: readonly ControlPlaneMember[]
  readonly #args: readonly string[]

  private constructor(members: readonly ControlPlaneMember[], args: readonly string[]) {
    this.members = members
    this.#args = args
  }

  /** Resolves when all members are ready. They stop when the lab does. This needs `etcd` and `etcdctl` on the PATH. */
  static async start(lab: Lab, { skewsMs = [0, 0, 0], args = [] }: ControlPlaneOptions = {}): Promise<ControlPlane> {
    const members: ControlPlaneMember[] = []
    for (const [index, skewMs] of skewsMs.entries()) {
      const machine = await lab.machine(`plane-${index}`)
      members.push({
        machine,
        dataDir: path.join(machine.directory, 'data'),
        url: `https://${machine.address}:${apiPort}`,
        skewMs
      })
    }
    const plane = new ControlPlane(members, args)
    const [first, ...others] = members as [ControlPlaneMember, ...ControlPlaneMember[]]
    for (const member of members) plane.#startEtcd(member)
    await plane.#waitForEtcd(first)
    await plane.startKabuki(first)
    await first.machine.run(plane.command(first, 'member', 'keys', keysFile))
    for (const member of others) {
      fs.copyFileSync(path.join(first.machine.directory, keysFile), path.join(member.machine.directory, keysFile))
      await plane.startKabuki(member, '--member-keys', keysFile)
    }
    return plane
  }

  get etcdUrls(): string[] {
    return this.members.map(({ machine }) => `http://${machine.address}:2379`)
  }

  /** Restarts a member's etcd and kabuki after `machine.kill()`, and resolves when kabuki is ready. */
  async boot(member: ControlPlaneMember): Promise<void> {
    this.#startEtcd(member)
    await this.startKabuki(member)
  }

  async startKabuki(member: ControlPlaneMember, ...extraArgs: string[]): Promise<void> {
    const { machine, skewMs } = member
    const args = [
      'up',
      '--etcd-servers',
      this.etcdUrls.join(),
      '--advertise-address',
      machine.address,
      '--port',
      String(apiPort)
    ]
    const env = skewMs === 0 ? {} : { NODE_OPTIONS: clockSkewFlag(skewMs) }
    member.kabuki = machine.start(this.command(member, ...args, ...this.#args, ...extraArgs), { env })
    await member.kabuki.waitForOutput(/kabuki is up/)
  }

  /** Returns the command line that runs a kabuki command against this member. */
  command({ dataDir }: ControlPlaneMember, ...args: string[]): string[] {
    return [process.execPath, bundle, ...args, '--data-dir', dataDir]
  }

  #startEtcd({ machine }: ControlPlaneMember): void {
    const peer = ({ address }: Machine): string => `http://${address}:2380`
    const client = `http://${machine.address}:2379`
    machine.start([
      ...['etcd', '--name', machine.name, '--data-dir', 'etcd', '--logger', 'zap', '--log-level', 'error'],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer(machine), '--initial-advertise-peer-urls', peer(machine)],
      ...['--initial-cluster', this.members.map(member => `${member.machine.name}=${peer(member.machine)}`).join()]
    ])
  }

  async #waitForEtcd({ machine }: ControlPlaneMember): Promise<void> {
    for (const endMs = performance.now() + etcdMsMax; ; await sleep(pollMs)) {
      const { status, stderr } = await machine.attempt([
        'etcdctl',
        '--endpoints',
        this.etcdUrls.join(),
        'endpoint',
        'health'
      ])
      if (status === 0) return
      if (performance.now() > endMs) throw new Error(`etcd does not answer: ${stderr}`)
    }
  }
}
