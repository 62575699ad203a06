// Deletes the compiled output of source files that were renamed or removed. `tsc` never deletes its output, so a
// removed test would otherwise still run.

import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'

const folders = ['lib', 'actors', 'bin', 'build', 'bench', 'test']

export function removeStaleOutput(checkout: string): void {
  for (const folder of folders) {
    const outputFolder = join(checkout, 'dist', folder)
    if (!existsSync(outputFolder)) continue
    for (const path of readdirSync(outputFolder, { recursive: true, encoding: 'utf8' })) {
      const source = /^(.*)\.(js|js\.map|d\.ts)$/.exec(path)?.[1]
      if (source === undefined || ['ts', 'tsx'].some(type => existsSync(join(checkout, folder, `${source}.${type}`))))
        continue
      rmSync(join(outputFolder, path))
    }
  }
}
