// Implements the text-files port. Each file is cached until it changes.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type PortFactory, portOf, refuse } from '../../../runtime/actor/index.js'
import { savedText } from '../../../runtime/std/index.js'
import { type TextFile, type TextFilesProtocol, textFileBytesMax, textFilesMax, textFilesPort } from '../index.js'

/** The cached files of one directory, keyed by path. */
type Known = Map<string, { readonly stamp: string; readonly content: TextFile }>

export function textFiles(): PortFactory {
  const directories = new Map<string, Known>()
  return () =>
    portOf<TextFilesProtocol>({
      name: textFilesPort.name,
      on: {
        read(_ctx, _state, { directory }) {
          try {
            const known = readAll(directory, directories.get(directory))
            directories.set(directory, known)
            return [...known.values()].map(({ content }) => content)
          } catch (error) {
            return refuse('not found', String(error))
          }
        }
      }
    })
}

function readAll(directory: string, before: Known | undefined): Known {
  const names = statSync(directory).isFile() ? [''] : readdirSync(directory).filter(name => !name.startsWith('.'))
  const known: Known = new Map()
  for (const file of names.sort().map(name => join(directory, name))) {
    const refuseFile = (fault: string): void => void known.set(file, { stamp: '', content: { file, text: '', fault } })
    if (known.size === textFilesMax) {
      refuseFile(`only ${textFilesMax} files are read: this one and the rest are skipped`)
      break
    }
    try {
      const found = statSync(file, { throwIfNoEntry: false })
      if (found?.isFile() !== true) continue
      const stamp = `${found.mtimeMs} ${found.size} ${found.ino}`
      const same = before?.get(file)
      if (same?.stamp === stamp) known.set(file, same)
      else if (found.size > textFileBytesMax) refuseFile(`it has more than ${textFileBytesMax} bytes`)
      else known.set(file, { stamp, content: { file, text: savedText(readFileSync(file)) } })
    } catch (error) {
      refuseFile((error as Error).message)
    }
  }
  return known
}
