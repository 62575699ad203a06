// Follows a container's log through the dashboard's server, and reconnects after a restart or an interruption.
//
// A hidden tab closes its connection, because browsers allow only a few connections per server.

import { signal } from '@preact/signals'
import { type ContainerView, type LogLine, LogLines, logLinesMax, parseErrorMessage } from '../../views/index.js'

const retryMs = 3_000
const publishDelayMs = 100

export class LogFollower {
  readonly lines = signal<readonly LogLine[]>([])
  /**
   * The reason why the last request failed or was interrupted. It is empty after a success, and undefined while the
   * state of the log is unknown.
   */
  readonly problem = signal<string | undefined>(undefined)
  /** Whether a request has had no response yet. Behind a cut link, that lasts until a timeout. */
  readonly isWaiting = signal(false)
  readonly #buffer = new LogLines()
  readonly #url: string
  readonly #isPrevious: boolean
  #container: ContainerView
  #isStopped = false
  #abortController = new AbortController()
  #wake: (() => void) | undefined
  #publishTimer: ReturnType<typeof setTimeout> | undefined

  constructor(target: Record<string, string>, container: ContainerView, isPrevious: boolean) {
    this.#url = `logs?${new URLSearchParams({ ...target, lines: String(logLinesMax), previous: String(isPrevious) })}`
    this.#isPrevious = isPrevious
    this.#container = container
    document.addEventListener('visibilitychange', this.#handleVisibilityChange)
    void this.#follow()
  }

  /** Updates the container from the pod's latest status. */
  update(container: ContainerView): void {
    if (container.run === this.#container.run && container.state === this.#container.state) return
    this.#container = container
    this.#wake?.()
  }

  stop(): void {
    this.#isStopped = true
    document.removeEventListener('visibilitychange', this.#handleVisibilityChange)
    this.#abortController.abort()
    this.#wake?.()
  }

  readonly #handleVisibilityChange = (): void => (document.hidden ? this.#abortController.abort() : this.#wake?.())

  async #follow(): Promise<void> {
    while (!this.#isStopped) {
      const requested = this.#container
      const isFinal = !document.hidden && (await this.#read(requested.run))
      if (requested !== this.#container || this.#isStopped) continue
      // The log of a running container should not end. If it does, the kubelet is gone or the status is stale, so we
      // retry.
      const shouldRetry = !isFinal || (requested.isRunning && !this.#isPrevious)
      await new Promise<void>(resolve => {
        this.#wake = resolve
        if (shouldRetry && !document.hidden) setTimeout(resolve, retryMs)
      })
    }
  }

  /** Reads the log until the response ends. Returns false if the request is worth retrying. */
  async #read(run: string): Promise<boolean> {
    this.#abortController = new AbortController()
    const { signal } = this.#abortController
    try {
      this.isWaiting.value = true
      const response = await fetch(this.#url, { signal }).finally(() => {
        this.isWaiting.value = false
      })
      this.problem.value = response.ok ? '' : await this.#problemOf(response)
      if (!response.ok || response.body === null) return response.status < 500 && response.status !== 429
      this.#buffer.startResponse(run)
      for await (const text of response.body.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>) {
        this.#buffer.take(text)
        this.#schedulePublish()
      }
      this.#buffer.endResponse()
      this.#schedulePublish()
      return true
    } catch {
      if (!signal.aborted) this.problem.value = 'The connection to the cluster was lost. The log will resume.'
      return false
    }
  }

  async #problemOf(response: Response): Promise<string | undefined> {
    const reason = parseErrorMessage(await response.text()) || `the cluster rejected the request (${response.status})`
    // The pod was deleted or has not reached its node yet, which its status already shows.
    if (response.status === 404) return undefined
    return `${this.lines.value.length === 0 ? 'Cannot read the log' : 'The log was interrupted'}: ${reason}.`
  }

  #schedulePublish(): void {
    this.#publishTimer ??= setTimeout(() => {
      this.#publishTimer = undefined
      this.lines.value = this.#buffer.lines
    }, publishDelayMs)
  }
}
