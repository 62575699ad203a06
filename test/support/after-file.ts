// Cleans up after a test file. Files can share a process, in which a teardown of tap's root would wait for all of them.

import t from 'tap'

type Teardown = () => unknown

let collected: Teardown[] | undefined

/** Calls a function after the last test of this file. Like tap's teardowns, the newest runs first. */
export function afterFile(teardown: Teardown): void {
  if (collected === undefined) t.teardown(teardown)
  else collected.unshift(teardown)
}

/** Returns the list to which the next file of a shared process adds its teardowns. */
export function collectTeardowns(): readonly Teardown[] {
  collected = []
  return collected
}
