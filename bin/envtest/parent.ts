// Makes envtest's programs exit with their parent. An interrupted test does not stop them, so they would otherwise run forever.

const lookEveryMs = 500

/** The launcher script passes the parent's pid, which it read before the parent could exit. */
export function endWithParent(): void {
  const parent = Number(process.env.KABUKI_PARENT ?? process.ppid)
  const look = (): void => {
    if (process.ppid !== parent) process.exit()
  }
  look()
  setInterval(look, lookEveryMs).unref()
}

/** Exits at once. The operating system already has all writes, so the next start recovers as it would after a kill. */
export function endWhenTold(): void {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => process.exit(0))
}
