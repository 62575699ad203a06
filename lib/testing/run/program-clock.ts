// Offers the cluster's clock to one program, on a socket in the program's folder.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { clockPreloadUrl, type FollowParams } from '../../hosts/threads/index.js'

export interface ClockHost {
  /** The `clock` option of `run`. */
  readonly isWanted: boolean | undefined
  /** Resolves to whether a process of the program follows the clock. */
  ask(params: FollowParams): Promise<boolean>
  /** Whether the program has sent a request. */
  hasAsked(user: string): Promise<boolean>
}

const pollIntervalMs = 25
/**
 * A program connects to the clock before its first request, so this timeout only matters for a program that sends no
 * request.
 */
const connectMsMax = 10_000

/** The error's name is `ClockError`. */
const notFollowingError = (user: string): Error =>
  Object.assign(
    new Error(
      `${user} does not follow the cluster's clock. Build a Go program with \`go build "$(npx --no-install kabuki clock go-flag)"\`. ` +
        'Only Go and Node programs can follow it, and only at its normal speed.'
    ),
    { name: 'ClockError' }
  )

export class ProgramClock {
  readonly #socket: string
  readonly #host: ClockHost
  readonly #user: string
  #isOffered = false
  /** After a restart, the history also has the requests of earlier processes. */
  #isRestart = false

  constructor(host: ClockHost, user: string, folder: string) {
    this.#host = host
    this.#user = user
    this.#socket = join(folder, 'clock')
  }

  /** If the clock is unavailable, the program uses real time. That is an error only if the user requested the clock. */
  async offer(group: string, relays: readonly number[]): Promise<void> {
    const { isWanted, ask } = this.#host
    if (isWanted === false) return
    this.#isOffered = await ask({ action: 'listen', socket: this.#socket, user: this.#user, group, relays }).then(
      () => true,
      error => (isWanted ? Promise.reject(error) : false)
    )
  }

  /** The variables to add to the ones that the user gave. */
  env({ NODE_OPTIONS = '' }: Readonly<Record<string, string>>): Record<string, string> {
    if (!this.#isOffered) return {}
    const preload = `--import=${clockPreloadUrl.href} ${NODE_OPTIONS}`.trim()
    return { KABUKI_CLOCK: this.#socket, ...(this.#host.isWanted && { NODE_OPTIONS: preload }) }
  }

  /** Rejects if the clock was asked for and the program runs without it. An exit is left to the caller to report. */
  async confirm(isRunning: () => boolean): Promise<void> {
    if (this.#host.isWanted !== true) return
    const isRestart = this.#isRestart
    this.#isRestart = true
    for (const untilMs = performance.now() + connectMsMax; isRunning(); await sleep(pollIntervalMs)) {
      if (await this.sendAction('ask')) return
      const isLate = performance.now() > untilMs || (!isRestart && (await this.#host.hasAsked(this.#user)))
      if (isLate && !(await this.sendAction('ask')) && isRunning()) throw notFollowingError(this.#user)
    }
  }

  /** Resolves to whether the program follows the clock, and to false if the cluster is gone. */
  async sendAction(action: 'ask' | 'pause' | 'resume' | 'close'): Promise<boolean> {
    return this.#isOffered && this.#host.ask({ action, user: this.#user }).catch(() => false)
  }
}
