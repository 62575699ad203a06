// Reads which connections the kernel has refused in an isolated network. It runs `nft` only if the kernel's counters
// show a failure.

import { execFile, spawnSync } from 'node:child_process'
import { readSync } from 'node:fs'
import { promisify } from 'node:util'
import type { ProgramAddresses, ProgramRoute } from '../../../hosts/threads/index.js'
import { findTool } from '../linux-namespaces.js'
import type { FailedCall } from './failed-calls.js'
import { packetRules, parseRefusedSet, type Redirects, refusedSet, routeCommands } from './packet-rules.js'

type FindRoute = (destination: { readonly address: string; readonly port: number }) => Promise<ProgramRoute>

const toolOptions = { timeout: 30_000 }
const countersBytesMax = 8_192
const withoutRulesWarning = 'an isolated program reaches Services and pods only if `nft` works: install nftables'
let hasWarned = false

export class RefusedConnections {
  readonly #nsenterFlags: readonly string[]
  readonly #countersFd: number
  /**
   * The name and reason of each refused destination. They are kept because a later step may delete the pod or Service.
   */
  readonly #routes = new Map<string, ProgramRoute>()
  #baseline = { refused: 0, unroutable: 0, datagrams: 0 }
  #hasRules = false

  /** `countersFd` is the network's open /proc/net/snmp. */
  constructor(nsenterFlags: readonly string[], countersFd: number) {
    this.#nsenterFlags = nsenterFlags
    this.#countersFd = countersFd
  }

  /**
   * Resolves to false without nftables. Then the program reaches only the API, and only the number of its failures is
   * known.
   */
  async installRules(addresses: ProgramAddresses & Redirects): Promise<boolean> {
    const script = 'echo "$2" | "$1" -f - && echo "$4" | "$3" -batch -'
    const args = [findTool('nft'), packetRules(addresses), findTool('ip'), routeCommands(addresses)]
    this.#hasRules = await this.#run('/bin/sh', '-c', script, 'kabuki', ...args).then(
      () => true,
      () => false
    )
    return this.#hasRules
  }

  /** Discounts one refused connection that kabuki made itself. The rules recognize those by their address. */
  discountOwn(): void {
    if (!this.#hasRules) this.#baseline.refused++
  }

  async list(findRoute: FindRoute): Promise<readonly FailedCall[]> {
    if (!this.#hasRules) return this.#listFromCounters()
    if (!this.#hasChanged()) return []
    const { stdout } = await this.#run(findTool('nft'), '-n', `list set ${refusedSet}`)
    const calls: FailedCall[] = []
    for (const { address, port, count } of parseRefusedSet(stdout)) {
      const route = this.#routes.get(`${address}:${port}`) ?? (await findRoute({ address, port }))
      this.#routes.set(`${address}:${port}`, route)
      calls.push({ target: route.target, count, reason: route.reason ?? 'isolated' })
    }
    return calls
  }

  /** This is synchronous, so that it cannot remove a failure that happens after it has returned. */
  clear(): void {
    if (!this.#hasChanged()) return
    this.#baseline = this.#readCounters()
    this.#routes.clear()
    if (this.#hasRules)
      spawnSync(findTool('nsenter'), [...this.#nsenterFlags, findTool('nft'), `flush set ${refusedSet}`], toolOptions)
  }

  #listFromCounters(): readonly FailedCall[] {
    const { refused, unroutable } = this.#readCounters()
    const calls = [
      { target: 'an address on this machine', count: refused - this.#baseline.refused },
      { target: 'an address on another machine', count: unroutable - this.#baseline.unroutable }
    ].filter(({ count }) => count > 0)
    if (calls.length > 0 && !hasWarned) process.emitWarning(withoutRulesWarning, 'KabukiWarning')
    hasWarned ||= calls.length > 0
    return calls.map(call => ({ ...call, reason: 'isolated' }))
  }

  #hasChanged(): boolean {
    return JSON.stringify(this.#readCounters()) !== JSON.stringify(this.#baseline)
  }

  /** In the file, each line of names is followed by a line of values. */
  #readCounters() {
    const bytes = Buffer.alloc(countersBytesMax)
    const text = bytes.toString('latin1', 0, readSync(this.#countersFd, bytes, 0, bytes.length, 0))
    const rows = text.split('\n').map(line => line.split(' '))
    const read = (name: string): number => {
      const at = rows.findIndex(row => row.includes(name))
      return Number(rows[at + 1]?.[rows[at]?.indexOf(name) ?? -1] ?? 0)
    }
    return { refused: read('AttemptFails'), unroutable: read('OutNoRoutes'), datagrams: read('InDestUnreachs') }
  }

  #run(...command: readonly string[]): Promise<{ readonly stdout: string }> {
    return promisify(execFile)(findTool('nsenter'), [...this.#nsenterFlags, ...command], toolOptions)
  }
}
