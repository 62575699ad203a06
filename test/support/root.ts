// `npm test -- --root` runs every test file that imports this one. Those files check more when root runs them.

import { accessSync, constants } from 'node:fs'
import { skipUnlessLinux } from './prerequisites.js'

export const isRoot = process.getuid?.() === 0
export const skipUnlessRoot = skipUnlessLinux || (!isRoot && 'this needs root')

/** Some systems let only root open the device. */
export function fuseSkipReason(): string | undefined {
  try {
    accessSync('/dev/fuse', constants.R_OK | constants.W_OK)
    return undefined
  } catch {
    return 'this user cannot open /dev/fuse'
  }
}
