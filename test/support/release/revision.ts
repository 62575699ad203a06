// Identifies what the release check runs on.

import { execFileSync } from 'node:child_process'

const git = (cwd: string, ...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' }).trim()

/** Names the commit and the version of Node. */
export const currentRevision = (checkout = '.'): string =>
  `${git(checkout, 'rev-parse', '--short=9', 'HEAD')}, Node ${process.versions.node}`

export const hasSourceChanged = (revision: string, checkout = '.'): boolean =>
  currentRevision(checkout) !== revision || git(checkout, 'status', '--porcelain') !== ''
