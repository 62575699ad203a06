// Command: `kabuki` as a file that a shell starts and Node reads.
//
// Some things Node can be told only as it starts (`lib/runtime/threads/launch.ts`). So the file begins as a shell script, which starts Node with this same
// file; there the script is a comment. `node kabuki.js` works too, without them.

import { chmodSync, readFileSync, writeFileSync } from 'node:fs'
import { launchText } from '../../lib/runtime/threads/index.js'

const head = '#!/usr/bin/env node\n'

export function makeCommand(file: string): void {
  const text = readFileSync(file, 'utf8')
  if (!text.startsWith(head)) throw new Error(`${file} does not begin with ${head}`)
  writeFileSync(file, `#!/bin/sh\n":" /*\nset -- "$0" "$@"\n${launchText('node')}\n*/\n${text.slice(head.length)}`)
  chmodSync(file, 0o755)
}
