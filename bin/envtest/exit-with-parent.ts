// Makes envtest's programs exit with their parent. An interrupted test does not stop them, so they would otherwise run
// forever.

const pollIntervalMs = 500

/** The launcher script passes the parent's pid, which it read before the parent could exit. */
export function exitWithParent(): void {
  const parent = Number(process.env.KABUKI_PARENT ?? process.ppid)
  const checkParent = (): void => {
    if (process.ppid !== parent) process.exit()
  }
  checkParent()
  setInterval(checkParent, pollIntervalMs).unref()
}

/** Exits at once. The operating system already has all writes, so the next start recovers as it would after a kill. */
export function exitOnSignal(): void {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => process.exit(0))
}
