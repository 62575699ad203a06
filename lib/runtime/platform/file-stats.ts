// Reads Unix facts from a file's stats, also on Windows.

import type { Stats } from 'node:fs'
import { isWindows } from './operating-system.js'

/** Windows reports no execute bits, without which only root could enter a directory. */
export const unixModeOf = (stats: Stats): number =>
  (stats.mode & 0o7777) | (isWindows && stats.isDirectory() ? 0o111 : 0)

/** Windows reports the owner 0 for every file. */
export const isOwnFile = ({ uid }: Stats): boolean => isWindows || uid === process.getuid?.()

/**
 * All hard links to a file have the same key. NTFS's 64-bit file IDs lose their low bits in a number, so they do not
 * suffice.
 */
export const fileKeyOf = ({ dev, ino, birthtimeMs }: Stats): string =>
  `${dev}:${ino}${isWindows ? `:${birthtimeMs}` : ''}`
