// Packs the checkout. That takes many seconds, so the files of one long run share the tarball.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { packResultOf } from './host.js'

/** Writes `kabuki.tgz` into the folder. */
export function packInto(folder: string): void {
  const tarball = path.join(folder, 'kabuki.tgz')
  const shared = process.env.TEST_RUN_FOLDER && path.join(process.env.TEST_RUN_FOLDER, 'kabuki.tgz')
  if (shared && fs.existsSync(shared)) return fs.copyFileSync(shared, tarball)
  const output = execFileSync('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', folder], {
    encoding: 'utf8'
  })
  fs.renameSync(path.join(folder, packResultOf(output).filename), tarball)
  if (!shared) return
  fs.copyFileSync(tarball, `${shared}.${process.pid}`)
  fs.renameSync(`${shared}.${process.pid}`, shared)
}
