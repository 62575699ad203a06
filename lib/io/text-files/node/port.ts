// Implements the text-files port. Each file is cached until it changes.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { definePort, type PortFactory, reject } from '../../../runtime/actor/index.js'
import { decodeTextFile } from '../../../runtime/std/index.js'
import { type TextFile, type TextFilesProtocol, textFileBytesMax, textFilesMax, textFilesPort } from '../index.js'

/** The cached files of one directory, keyed by path. */
type FileCache = Map<string, { readonly stamp: string; readonly content: TextFile }>

export function createTextFilesPort(): PortFactory {
  const directories = new Map<string, FileCache>()
  return () =>
    definePort<TextFilesProtocol>({
      name: textFilesPort.name,
      on: {
        read(_ctx, _state, { directory }) {
          try {
            const files = readAll(directory, directories.get(directory))
            directories.set(directory, files)
            return [...files.values()].map(({ content }) => content)
          } catch (error) {
            return reject('not found', String(error))
          }
        }
      }
    })
}

function readAll(directory: string, previous: FileCache | undefined): FileCache {
  const names = statSync(directory).isFile() ? [''] : readdirSync(directory).filter(name => !name.startsWith('.'))
  const files: FileCache = new Map()
  for (const file of names.sort().map(name => join(directory, name))) {
    const recordError = (message: string): void =>
      void files.set(file, { stamp: '', content: { file, text: '', fault: message } })
    if (files.size === textFilesMax) {
      recordError(`only ${textFilesMax} files are read: this one and the rest are skipped`)
      break
    }
    try {
      const stats = statSync(file, { throwIfNoEntry: false })
      if (stats?.isFile() !== true) continue
      const stamp = `${stats.mtimeMs} ${stats.size} ${stats.ino}`
      const cached = previous?.get(file)
      if (cached?.stamp === stamp) files.set(file, cached)
      else if (stats.size > textFileBytesMax) recordError(`it has more than ${textFileBytesMax} bytes`)
      else files.set(file, { stamp, content: { file, text: decodeTextFile(readFileSync(file)) } })
    } catch (error) {
      recordError((error as Error).message)
    }
  }
  return files
}
