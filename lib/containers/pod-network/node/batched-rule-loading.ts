// Runs one load of kernel rules at a time. All requests that arrive during a load share the next one.

export function batched(load: () => Promise<void>): () => Promise<void> {
  let running: Promise<unknown> = Promise.resolve()
  let next: Promise<void> | undefined
  return () => {
    next ??= running.then(() => {
      next = undefined
      return load()
    })
    running = next.catch(() => undefined)
    return next
  }
}
