// Turns the `kabuki` command into a file that is both a shell script and JavaScript.
//
// Some Node options can only be set at startup (see `lib/runtime/threads/process-launch-tuning.ts`). So the file begins with a shell
// script that starts Node on the same file, where the script is a comment. `node kabuki.js` also works, but without
// those options. Windows cannot run the script, so package managers install `bin/launcher.ts` as the command.

import { chmodSync, readFileSync, writeFileSync } from 'node:fs'
import { launchText } from '../../lib/runtime/threads/index.js'

const shebang = '#!/usr/bin/env node\n'

export function addShellLauncher(file: string): void {
  const text = readFileSync(file, 'utf8')
  if (!text.startsWith(shebang)) throw new Error(`${file} does not begin with ${shebang}`)
  writeFileSync(file, `#!/bin/sh\n":" /*\nset -- "$0" "$@"\n${launchText('node')}\n*/\n${text.slice(shebang.length)}`)
  chmodSync(file, 0o755)
}
