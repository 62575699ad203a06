// A lab is a set of emulated machines on a private LAN, 198.18.0.0/24, for tests and benchmarks that need several
// machines.
//
// The switch is a bridge in its own network namespace. It is also the machines' gateway, and has no route to the
// outside.
//
// Guarantee: the host's network is neither changed nor reachable, and labs are isolated from each other.

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { missingProgramsMessage } from './find-executables.js'
import { prepareNodeSetup } from './kubeadm-node.js'
import { linkSetupCommands, Machine, type MachineSetup, type SwitchPort } from './machine.js'
import { NamespaceHolder } from './namespace-holder.js'

const addressOf = (host: number): string => `198.18.0.${host}`
const gatewayHost = 254
const ownHost = 253
/** The environment variable in which `rerunInOwnNetwork` records the original network namespace. */
const originalNetworkVariable = 'KABUKI_LAB_LEFT'
const currentNetworkNamespace = (): string => fs.readlinkSync('/proc/self/ns/net')

export class Lab {
  // With forwarding enabled, the switch rejects packets for outside addresses immediately.
  readonly #switch = new NamespaceHolder('switch', 'echo 1 >/proc/sys/net/ipv4/ip_forward && echo && read -r _')
  readonly #machines: Machine[] = []
  #hosts = 0

  /** Returns the reason why a lab, or one of `programs`, cannot run on this host, or undefined if they can. */
  static unavailableReason(programs: readonly string[] = []): string | undefined {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'machines of namespaces need Linux and root'
    const missing = missingProgramsMessage(['ip', 'unshare', 'nsenter', 'mount', ...programs])
    if (missing !== undefined) return missing
    const { status, stderr } = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'true'], {
      encoding: 'utf8'
    })
    return status === 0 ? undefined : `namespaces are not allowed here: ${stderr.trim()}`
  }

  /**
   * Returns the reason why a lab cannot run Kubernetes nodes on this host, if any. The first call downloads Debian
   * packages and builds the images.
   */
  static nodeUnavailableReason(): string | undefined {
    try {
      return void prepareNodeSetup()
    } catch (error) {
      return (error as Error).message
    }
  }

  /** Throws if a lab cannot run on this host. */
  static async start(): Promise<Lab> {
    const reason = Lab.unavailableReason()
    if (reason !== undefined) throw new Error(reason)
    const lab = new Lab()
    try {
      await lab.#switch.readLine()
      // Give the bridge a fixed MAC address. Otherwise it uses the address of a port, and changes it when that port is
      // disconnected.
      lab.#switch.ip(
        `link add lan up address 02:00:00:00:00:01 type bridge\naddress add ${addressOf(gatewayHost)}/24 dev lan`
      )
      return lab
    } catch (error) {
      await lab.stop()
      throw error
    }
  }

  /** Adds a machine. Addresses are assigned in order, starting at 198.18.0.1. */
  machine(name: string): Promise<Machine> {
    return this.#add(name, {})
  }

  /** Adds a machine that is ready for `kubeadm join` (see `kubeadm-node.ts`). Throws if this host cannot run nodes. */
  node(name: string): Promise<Machine> {
    return this.#add(name, prepareNodeSetup())
  }

  /**
   * Connects this process to the LAN and returns its address. Call it at most once, and only after `rerunInOwnNetwork`.
   */
  attachSelf(): string {
    if ((process.env[originalNetworkVariable] ?? currentNetworkNamespace()) === currentNetworkNamespace())
      throw new Error('call rerunInOwnNetwork first')
    const port = this.#portOf('self', ownHost)
    port.configure(`link add name ${port.name} up master lan type veth peer name eth0 netns ${process.pid}`)
    execFileSync('ip', ['-batch', '-'], { input: `${linkSetupCommands(port)}\n` })
    return port.address
  }

  async stop(): Promise<void> {
    await Promise.all(this.#machines.map(machine => machine.stop()))
    await this.#switch.stop()
  }

  async #add(name: string, setup: MachineSetup): Promise<Machine> {
    // The name is restricted because it is also used as an interface name and in shell scripts.
    if (!/^[a-z][a-z0-9-]{0,14}$/.test(name))
      throw new Error(`a machine's name has up to 15 small letters, digits and dashes: ${name}`)
    const machine = await Machine.start(this.#portOf(name, ++this.#hosts), setup)
    this.#machines.push(machine)
    return machine
  }

  #portOf(name: string, host: number): SwitchPort {
    return {
      name,
      address: addressOf(host),
      gateway: addressOf(gatewayHost),
      configure: lines => this.#switch.ip(lines)
    }
  }
}

/**
 * Runs this program again in an empty network namespace, and exits with its status. In that second process, the
 * function just returns. Call `Lab.nodeUnavailableReason` first, because nothing can be downloaded from the empty
 * network.
 */
export function rerunInOwnNetwork(): void {
  if (process.env[originalNetworkVariable] !== undefined) return
  const args = [
    '--pdeathsig',
    'KILL',
    'unshare',
    '--net',
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1)
  ]
  process.exit(
    spawnSync('setpriv', args, {
      stdio: 'inherit',
      env: { ...process.env, [originalNetworkVariable]: currentNetworkNamespace() }
    }).status ?? 1
  )
}
