// Stores users' controllers in the data directory, so that they start with the cluster. Each has two files in
// `controllers/`: `NAME.json` lists what it watches, and `NAME.mjs` is its compiled code.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { AddedController } from '../../kubernetes/topology/index.js'
import { makeStateFolder, needsSync, replaceFile } from '../../runtime/platform/index.js'

const folderIn = (dataDir: string): string => path.join(dataDir, 'controllers')
const fileOf = (dataDir: string, name: string, extension: 'json' | 'mjs'): string =>
  path.join(folderIn(dataDir), `${name}.${extension}`)

/** If a file is damaged, throws an error that tells the user how to fix it. */
export function readAddedControllers(dataDir: string): AddedController[] {
  const files = fs.existsSync(folderIn(dataDir)) ? fs.readdirSync(folderIn(dataDir)).sort() : []
  return files.filter(file => file.endsWith('.json')).map(file => readController(dataDir, path.basename(file, '.json')))
}

function readController(dataDir: string, name: string): AddedController {
  const [file, module] = [fileOf(dataDir, name, 'json'), fileOf(dataDir, name, 'mjs')]
  try {
    const { watched } = JSON.parse(fs.readFileSync(file, 'utf8')) as AddedController
    if (watched[0]?.plural !== undefined && fs.existsSync(module))
      return { name, url: pathToFileURL(module).href, watched }
  } catch {
    // Fall through to the error below.
  }
  throw new Error(
    `${file} is damaged, or its module is gone: remove it, and add that controller again with \`kabuki controller add\``
  )
}

export function writeAddedController(
  dataDir: string,
  { name, watched }: Omit<AddedController, 'url'>,
  module: string
): void {
  const write = (file: string, text: string): void => {
    fs.writeFileSync(`${file}.tmp`, text, { mode: 0o600, flush: needsSync(file) })
    replaceFile(`${file}.tmp`, file)
  }
  makeStateFolder(folderIn(dataDir))
  write(fileOf(dataDir, name, 'mjs'), module)
  write(fileOf(dataDir, name, 'json'), `${JSON.stringify({ watched }, null, 2)}\n`)
}

export function removeAddedController(dataDir: string, name: string): void {
  for (const extension of ['json', 'mjs'] as const) fs.rmSync(fileOf(dataDir, name, extension), { force: true })
}
