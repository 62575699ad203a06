// Follows a container's log through the dashboard's server, and reconnects after a restart or an interruption.
//
// A hidden tab closes its connection, because browsers allow only a few connections per server.

import { signal } from '@preact/signals'
import { type Container, type LogLine, LogLines, logLinesMax, refusalIn } from '../../views/index.js'

const retryMs = 3_000
const showMs = 100

export class LogFollower {
  readonly lines = signal<readonly LogLine[]>([])
  /**
   * The reason why the last request failed or was interrupted. It is empty after a success, and undefined while the
   * state of the log is unknown.
   */
  readonly problem = signal<string | undefined>(undefined)
  readonly #kept = new LogLines()
  readonly #url: string
  readonly #isPrevious: boolean
  #container: Container
  #isStopped = false
  #ending = new AbortController()
  #wake: (() => void) | undefined
  #showing: ReturnType<typeof setTimeout> | undefined

  constructor(target: Record<string, string>, container: Container, isPrevious: boolean) {
    this.#url = `logs?${new URLSearchParams({ ...target, lines: String(logLinesMax), previous: String(isPrevious) })}`
    this.#isPrevious = isPrevious
    this.#container = container
    document.addEventListener('visibilitychange', this.#looked)
    void this.#follow()
  }

  /** Updates the container from the pod's latest status. */
  update(container: Container): void {
    if (container.run === this.#container.run && container.state === this.#container.state) return
    this.#container = container
    this.#wake?.()
  }

  stop(): void {
    this.#isStopped = true
    document.removeEventListener('visibilitychange', this.#looked)
    this.#ending.abort()
    this.#wake?.()
  }

  readonly #looked = (): void => (document.hidden ? this.#ending.abort() : this.#wake?.())

  async #follow(): Promise<void> {
    while (!this.#isStopped) {
      const asked = this.#container
      const isFinal = !document.hidden && (await this.#read(asked.run))
      if (asked !== this.#container || this.#isStopped) continue
      // The log of a running container should not end. If it does, the kubelet is gone or the status is stale, so we retry.
      const isOpen = !isFinal || (asked.isRunning && !this.#isPrevious)
      await new Promise<void>(resolve => {
        this.#wake = resolve
        if (isOpen && !document.hidden) setTimeout(resolve, retryMs)
      })
    }
  }

  /** Reads the log until the response ends. Returns false if the request is worth retrying. */
  async #read(run: string): Promise<boolean> {
    this.#ending = new AbortController()
    const { signal } = this.#ending
    try {
      const answer = await fetch(this.#url, { signal })
      this.problem.value = answer.ok ? '' : await this.#problemOf(answer)
      if (!answer.ok || answer.body === null) return answer.status < 500 && answer.status !== 429
      this.#kept.begin(run)
      for await (const text of answer.body.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>) {
        this.#kept.take(text)
        this.#show()
      }
      this.#kept.end()
      this.#show()
      return true
    } catch {
      if (!signal.aborted) this.problem.value = 'The cluster is not responding. The log will resume when it does.'
      return false
    }
  }

  async #problemOf(answer: Response): Promise<string | undefined> {
    const reason = refusalIn(await answer.text()) || `the cluster rejected the request (${answer.status})`
    if (answer.status === 404) return undefined // The pod was deleted or has not reached its node yet, which its status already shows.
    return `${this.lines.value.length === 0 ? 'Cannot read the log' : 'The log was interrupted'}: ${reason}.`
  }

  #show(): void {
    this.#showing ??= setTimeout(() => {
      this.#showing = undefined
      this.lines.value = this.#kept.lines
    }, showMs)
  }
}
