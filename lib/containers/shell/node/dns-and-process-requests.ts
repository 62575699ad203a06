// Sends requests from a shell run to the actor that owns the shell port. The requests resolve DNS names, and list or
// signal processes outside the run.

import type { DnsQuestion, DnsResponse } from '../../../io/dns/index.js'
import type { ContainerNeighbour } from '../index.js'
import { unsupported } from './system/errors.js'
import { protocolSignals } from './system/signals.js'

type Ask = (type: string, body: object) => Promise<unknown>

export class OwnerClient {
  readonly #ask: Ask
  readonly #sharesProcessNamespace: boolean

  constructor(ask: Ask, sharesProcessNamespace = false) {
    this.#ask = ask
    this.#sharesProcessNamespace = sharesProcessNamespace
  }

  async lookup(question: DnsQuestion): Promise<DnsResponse> {
    try {
      return (await this.#ask('shellResolve', question)) as DnsResponse
    } catch (error) {
      throw Object.assign(error as Error, { code: 'EAI_AGAIN' })
    }
  }

  async neighbours(): Promise<readonly ContainerNeighbour[]> {
    if (!this.#sharesProcessNamespace) return []
    return (await this.#ask('shellNeighbours', {}).catch(() => [])) as readonly ContainerNeighbour[]
  }

  /** Sends a signal to the image's program. Returns false if the owner cannot be reached. */
  async signalProgram(signal: string): Promise<boolean> {
    if (!protocolSignals.includes(signal)) throw unsupported(`sending SIG${signal} to the image's program`)
    return (await this.#ask('shellProgramSignal', { signal: `SIG${signal}` }).catch(() => false)) !== false
  }

  /** Sends a signal to a process of another container. Returns false if there is no such process. */
  async signal(pid: number, signal: string): Promise<boolean> {
    return (
      this.#sharesProcessNamespace &&
      (await this.#ask('shellNeighbourSignal', { pid, signal: `SIG${signal}` }).catch(() => false)) === true
    )
  }
}
