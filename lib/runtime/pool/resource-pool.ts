// Reuses resources that are slow to start, such as clusters. Each has one user at a time, and the caller limits how
// many are in use.

export class ResourcePool<R extends { stop(): Promise<void> }> {
  readonly #idle: R[] = []
  readonly #keys = new WeakMap<R, string>()

  /** Returns the idle resource with this key that was used last, or else starts one. */
  async take(start: () => Promise<R>, key = ''): Promise<R> {
    const index = this.#idle.findLastIndex(resource => this.#keys.get(resource) === key)
    if (index >= 0) return this.#idle.splice(index, 1)[0] as R
    const resource = await start()
    this.#keys.set(resource, key)
    return resource
  }

  async release(resource: R, { isReusable }: { readonly isReusable: boolean }): Promise<void> {
    if (isReusable) this.#idle.push(resource)
    else await resource.stop()
  }

  /** Stops the idle resources. The pool can be used again afterwards. */
  async stop(): Promise<void> {
    await Promise.all(this.#idle.splice(0).map(resource => resource.stop()))
  }
}
