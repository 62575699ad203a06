// Finds a Go operator's source files, to tell which of them are generated.

import * as fs from 'node:fs'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { type GoFunction, isGeneratedGoFile, pathInModule } from '../../analysis/index.js'

/** Go's tools also look for a build ID only this far into a binary. */
const headBytes = 32 << 10

function readHead(file: string): string | undefined {
  let descriptor: number | undefined
  try {
    descriptor = fs.openSync(file, 'r')
    const bytes = Buffer.alloc(headBytes)
    return bytes.toString('latin1', 0, fs.readSync(descriptor, bytes))
  } catch {
    return undefined
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor)
  }
}

/** Looks for the build ID, which is a note in ELF files and a text in others. */
export function isGoBinary(file: string): boolean {
  const head = readHead(file) ?? ''
  return head.includes('\x04\0\0\0Go\0\0') || head.includes('\xff Go build ID: "')
}

const ancestorsOf = (folder: string): string[] =>
  dirname(folder) === folder ? [folder] : [folder, ...ancestorsOf(dirname(folder))]

export class GoSources {
  /** Whether some file had to be judged by its path. */
  isIncomplete = false
  readonly #modules: readonly { readonly module: string; readonly folder: string }[]
  readonly #verdicts = new Map<string, boolean>()

  /** Uses the modules that contain the program or the working directory. */
  constructor(program: string) {
    this.#modules = [dirname(program), resolve()].flatMap(ancestorsOf).flatMap(folder => {
      const module = /^module\s+"?([^\s"]+)/m.exec(readHead(join(folder, 'go.mod')) ?? '')?.[1]
      return module === undefined ? [] : { module, folder }
    })
  }

  isGenerated(each: GoFunction): boolean {
    return this.#verdicts.getOrInsertComputed(each.file, () =>
      isGeneratedGoFile(pathInModule(each), this.#read(each.file))
    )
  }

  #read(file: string): string | undefined {
    const root = this.#modules.find(({ module }) => file.startsWith(`${module}/`))
    const source = isAbsolute(file)
      ? readHead(file)
      : root && readHead(join(root.folder, pathInModule({ ...root, file })))
    this.isIncomplete ||= source === undefined
    return source
  }
}
