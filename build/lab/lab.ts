// Lab: machines on a LAN of their own, 198.18.0.0/24, for tests and benchmarks of what runs on several.
//
// The switch is a bridge in a network namespace of its own. It is the machines' gateway too, and knows no way out.
// Guarantee: the host's network is not changed and cannot be reached, and labs do not see each other.

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { Keeper } from './keeper.js'
import { type Equipment, linkLines, Machine, type Port } from './machine.js'
import { nodeEquipment } from './node.js'
import { missingOf } from './programs.js'

const addressOf = (host: number): string => `198.18.0.${host}`
const gatewayHost = 254
const ownHost = 253
/** Holds the network namespace that `rerunInOwnNetwork` left. */
const leftVariable = 'KABUKI_LAB_LEFT'
const ownNetwork = (): string => fs.readlinkSync('/proc/self/ns/net')

export class Lab {
  // With forwarding on, a packet for the world outside is refused at once.
  readonly #switch = new Keeper('switch', 'echo 1 >/proc/sys/net/ipv4/ip_forward && echo && read -r _')
  readonly #machines: Machine[] = []
  #hosts = 0

  /** Why no lab can run here, or one of `programs` cannot; undefined if nothing stands in the way. */
  static obstacle(programs: readonly string[] = []): string | undefined {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'machines of namespaces need Linux and root'
    const missing = missingOf(['ip', 'unshare', 'nsenter', 'mount', ...programs])
    if (missing !== undefined) return missing
    const { status, stderr } = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'true'], { encoding: 'utf8' })
    return status === 0 ? undefined : `namespaces are not allowed here: ${stderr.trim()}`
  }

  /** Why a lab can have no nodes here. The first time, this fetches Debian's packages and makes the images. */
  static nodeObstacle(): string | undefined {
    try {
      return void nodeEquipment()
    } catch (error) {
      return (error as Error).message
    }
  }

  /** Throws why it cannot run here. */
  static async start(): Promise<Lab> {
    const obstacle = Lab.obstacle()
    if (obstacle !== undefined) throw new Error(obstacle)
    const lab = new Lab()
    try {
      await lab.#switch.line()
      // A bridge without an address of its own takes that of a port, and changes it when that is cut.
      lab.#switch.ip(`link add lan up address 02:00:00:00:00:01 type bridge\naddress add ${addressOf(gatewayHost)}/24 dev lan`)
      return lab
    } catch (error) {
      await lab.stop()
      throw error
    }
  }

  /** The first has the address 198.18.0.1, the next .2. */
  machine(name: string): Promise<Machine> {
    return this.#add(name, {})
  }

  /** A machine that is ready for `kubeadm join`: see node.ts. Throws why there can be none here. */
  node(name: string): Promise<Machine> {
    return this.#add(name, nodeEquipment())
  }

  /** Puts this process on the LAN, once, and returns its address. Only after `rerunInOwnNetwork`. */
  attachSelf(): string {
    if ((process.env[leftVariable] ?? ownNetwork()) === ownNetwork()) throw new Error('call rerunInOwnNetwork first')
    const port = this.#portOf('self', ownHost)
    port.configure(`link add name ${port.name} up master lan type veth peer name eth0 netns ${process.pid}`)
    execFileSync('ip', ['-batch', '-'], { input: `${linkLines(port)}\n` })
    return port.address
  }

  async stop(): Promise<void> {
    await Promise.all(this.#machines.map(machine => machine.stop()))
    await this.#switch.stop()
  }

  async #add(name: string, equipment: Equipment): Promise<Machine> {
    // It also names a link, and stands in scripts.
    if (!/^[a-z][a-z0-9-]{0,14}$/.test(name)) throw new Error(`a machine's name has up to 15 small letters, digits and dashes: ${name}`)
    const machine = await Machine.start(this.#portOf(name, ++this.#hosts), equipment)
    this.#machines.push(machine)
    return machine
  }

  #portOf(name: string, host: number): Port {
    return { name, address: addressOf(host), gateway: addressOf(gatewayHost), configure: lines => this.#switch.ip(lines) }
  }
}

/** Runs this program again in an empty network, and exits as that does. There it returns. Call `Lab.nodeObstacle` before: nothing can be fetched there. */
export function rerunInOwnNetwork(): void {
  if (process.env[leftVariable] !== undefined) return
  const words = ['--pdeathsig', 'KILL', 'unshare', '--net', process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  process.exit(spawnSync('setpriv', words, { stdio: 'inherit', env: { ...process.env, [leftVariable]: ownNetwork() } }).status ?? 1)
}
