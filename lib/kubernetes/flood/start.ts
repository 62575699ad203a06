// Tells those who wait for a flood that it has started, or why it cannot.

type Listener = (problem: string | undefined) => void

export class FloodStart {
  readonly #listeners: Listener[] = []
  #result: { readonly problem: string | undefined } | undefined

  listen(listener: Listener): void {
    if (this.#result === undefined) this.#listeners.push(listener)
    else listener(this.#result.problem)
  }

  /** Only the first report counts. */
  report(problem: string | undefined): void {
    this.#result ??= { problem }
    for (const listener of this.#listeners.splice(0)) listener(problem)
  }
}
