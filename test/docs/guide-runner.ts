// Runs the `sh` blocks of a guide in a project that has this checkout installed, and compares their output with the
// guide's `text` blocks.

import { readFileSync } from 'node:fs'
import type { Test } from 'tap'
import { quoteShellArg } from '../../lib/hosts/threads/index.js'
import { parsePage } from './parse-page.js'
import { runCommandBlocks } from './run-commands.js'

export function runGuide(t: Test, name: string): Promise<void> {
  const install = {
    line: 0,
    lines: [`mkdir node_modules && ln -s ${quoteShellArg(process.cwd())} node_modules/kabuki`],
    shown: []
  }
  const { blocks } = parsePage(readFileSync(name, 'utf8'))
  return runCommandBlocks(
    t,
    [install, ...blocks].map(block => ({ ...block, name }))
  )
}
