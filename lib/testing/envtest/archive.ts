// Packs the envtest folder as a gzipped POSIX ustar archive, which is the format that `setup-envtest sideload` takes.

import { gzipSync } from 'node:zlib'
import type { EnvtestScripts } from './binaries-folder.js'

const blockBytes = 512
const checksumOffset = 148

export function createEnvtestArchive(programs: EnvtestScripts): Buffer {
  const files = Object.entries(programs).map(([name, text]) => {
    const content = Buffer.from(text)
    return Buffer.concat([
      tarHeader(`controller-tools/envtest/${name}`, content.length),
      content,
      padding(content.length)
    ])
  })
  return gzipSync(Buffer.concat([...files, Buffer.alloc(2 * blockBytes)]))
}

const padding = (bytes: number): Buffer => Buffer.alloc((blockBytes - (bytes % blockBytes)) % blockBytes)

function tarHeader(name: string, bytes: number): Buffer {
  const block = Buffer.alloc(blockBytes)
  const octal = (value: number, digits: number): string => `${value.toString(8).padStart(digits, '0')}\0`
  block.write(name, 0)
  block.write(`${octal(0o755, 7)}${octal(0, 7)}${octal(0, 7)}${octal(bytes, 11)}${octal(0, 11)}`, 100)
  block.write(' '.repeat(8), checksumOffset) // The checksum is computed with its own field filled with spaces.
  block.write('0', 156)
  block.write('ustar\x0000', 257)
  const sum = block.reduce((total, byte) => total + byte, 0)
  block.write(`${sum.toString(8).padStart(6, '0')}\0 `, checksumOffset)
  return block
}
