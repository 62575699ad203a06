// Names the files that a project's Dockerfile puts in the operator's image, and that the operator will not find on this
// machine.
//
// It only gives a hint, so it understands no more than plain COPY and ADD instructions in the last stage.

import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

const architecture = process.arch === 'x64' ? 'amd64' : process.arch
const irrelevantPattern = /licen[cs]e|notice|\$|<</i

export function describeMissingImageFiles(root: string, cwd = '.'): string[] {
  const file = join(root, 'Dockerfile')
  const instructions = readInstructions(file)
  const stage = instructions.slice(instructions.findLastIndex(([name]) => name === 'FROM') + 1)
  const commands = stage.filter(([name]) => name === 'ENTRYPOINT' || name === 'CMD').flatMap(words => words.slice(1))
  const isCommand = (path: string): boolean => commands.some(word => posix.basename(word) === posix.basename(path))
  const copies = stage
    .filter(([name]) => name === 'COPY' || name === 'ADD')
    .map(words => words.slice(1).filter(word => !word.startsWith('--')))
  const missing = copies.flatMap(words => {
    const [sources, target = '.'] = [words.slice(0, -1), words.at(-1)]
    if (irrelevantPattern.test(words.join()) || words.some(isCommand)) return []
    // Another instruction may name the file that matters in a copied folder.
    const folder = posix.join(target, '/')
    const named =
      folder.length > 2 ? instructions.flat().find(word => word.startsWith(folder) && !words.includes(word)) : undefined
    const path = named ?? target
    return existsSync(posix.isAbsolute(path) ? path : join(cwd, path)) ? [] : `${path} (from ${sources.join(' ')})`
  })
  if (missing.length === 0) return []
  return [
    `${file} puts files in the image that are missing here: ${missing.join(', ')}. If the operator needs them, copy or link them there.`
  ]
}

/** Returns the words of each instruction, or nothing if the file cannot be read. */
function readInstructions(file: string): string[][] {
  try {
    const text = readFileSync(file, 'utf8')
      .replace(/^\s*#.*/gm, '')
      .replace(/\\\r?\n/g, ' ')
      .replace(/\$\{?TARGETARCH\}?/g, architecture)
    return text.split('\n').map(line => line.match(/[^\s[\]",]+/g) ?? [])
  } catch {
    return []
  }
}
