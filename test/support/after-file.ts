// Cleans up after a test file. Files can share a process, in which a teardown of tap's root would wait for all of them.

import t from 'tap'

type Teardown = () => unknown

/** Only a shared process has these lists. Like tap's teardowns, the newest runs first. */
let collected: { readonly file: Teardown[]; readonly lastFile: Teardown[] } | undefined

/** Calls a function after the last test of this file. */
export function afterFile(teardown: Teardown): void {
  if (collected === undefined) t.teardown(teardown)
  else collected.file.unshift(teardown)
}

/** Calls a function after the last test of this process. */
export function afterLastFile(teardown: Teardown): void {
  if (collected === undefined) t.teardown(teardown)
  else collected.lastFile.unshift(teardown)
}

/** From now on, the caller runs the teardowns. */
export function collectTeardowns(): NonNullable<typeof collected> {
  collected = { file: [], lastFile: [] }
  return collected
}
