// Programs that encode, checksum and compare bytes: base64, md5sum, the sha*sum family and cmp.

import { createHash } from 'node:crypto'
import { fromBuffer, toBuffer } from '../../system/byte-strings.js'
import { ProgramError, strerror, withErrorContext } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { forEachInput, iterateChunks, iterateLines } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import type { Stream } from '../../system/streams.js'

const base64: Program = (process, args) => {
  const options = parseOptions(args, 'd|decode w|wrap= i|ignore-garbage')
  const width = options.number('w') ?? 76
  return forEachInput(process, options.expectOperands(0, 1), async stream => {
    if (options.has('d')) return decode(process, stream, options.has('i') || process.isBusyBox)
    let [bytes, text] = ['', '']
    const flush = async (count: number): Promise<void> => {
      text += toBuffer(bytes.slice(0, count)).toString('base64')
      bytes = bytes.slice(count)
      const completeLength = text.length - (width === 0 ? 0 : text.length % width)
      await process.print(
        width === 0 ? text : text.slice(0, completeLength).replace(new RegExp(`.{${width}}`, 'g'), '$&\n')
      )
      text = text.slice(completeLength)
    }
    for await (const chunk of iterateChunks(process, stream)) {
      bytes += chunk
      await flush(bytes.length - (bytes.length % 3))
    }
    await flush(bytes.length)
    if (text !== '') await process.print(`${text}\n`)
  })
}

async function decode(process: Process, stream: Stream, ignoresGarbage: boolean): Promise<void> {
  const print = (text: string): Promise<void> =>
    process.print(fromBuffer(Buffer.concat(text.split(/=+/).map(part => Buffer.from(part, 'base64')))))
  let text = ''
  for await (const chunk of iterateChunks(process, stream)) {
    text += chunk.replace(ignoresGarbage ? /[^A-Za-z\d+/=]/g : /\n/g, '')
    const garbage = text.search(/[^A-Za-z\d+/=]/)
    const completeLength = garbage < 0 ? text.length - (text.length % 4) : garbage
    await print(text.slice(0, completeLength))
    if (garbage >= 0) throw new ProgramError('invalid input')
    text = text.slice(completeLength)
  }
  await print(text)
  if (text !== '') throw new ProgramError('invalid input')
}

const createChecksumProgram =
  (algorithm: string): Program =>
  (process, args) => {
    const options = parseOptions(args, 'c|check s|status quiet')
    const sumOf = async (stream: Stream): Promise<string> => {
      const hash = createHash(algorithm)
      for await (const chunk of iterateChunks(process, stream)) hash.update(chunk, 'latin1')
      return hash.digest('hex')
    }
    return forEachInput(process, options.operands, async (stream, name) => {
      if (!options.has('c')) return process.print(`${await sumOf(stream)}  ${name}\n`)
      let [checked, failed] = [0, 0]
      for await (const line of iterateLines(process, stream)) {
        const [, expected, file = ''] = /^([\da-fA-F]{32,}) [ *]?(.+)$/.exec(line) ?? []
        if (expected === undefined) continue
        const sum = await process
          .withFile(file, 'read', sumOf)
          .catch(error => process.printError(`${file}: ${strerror(error)}`))
        const isMatch = sum === expected.toLowerCase()
        checked++
        failed += Number(!isMatch)
        if (!options.has('s') && !(isMatch && options.has('quiet')))
          await process.print(`${file}: ${isMatch ? 'OK' : 'FAILED'}\n`)
      }
      if (checked === 0) throw new ProgramError(`${name}: no properly formatted checksum lines found`)
      if (failed > 0 && !options.has('s'))
        await process.printError(`WARNING: ${failed} of ${checked} computed checksums did NOT match`)
      return Number(failed > 0)
    })
  }

const cmp: Program = async (process, args) => {
  const options = parseOptions(args, 's|silent|quiet')
  const [first, second = '-'] = options.expectOperands(1, 2)
  const open = async (name: string): Promise<Stream> =>
    name === '-' ? process.file(0) : process.adoptStream(await withErrorContext(name, process.open(name, 'read'), 2))
  const openBoth = async (): Promise<readonly [Stream, Stream]> => [await open(first), await open(second)]
  const streams = await openBoth().catch(error => (options.has('s') ? undefined : Promise.reject(error)))
  if (streams === undefined) return 2
  for (let [bytes, line] = [0, 1]; ;) {
    const [firstChunk = '', secondChunk = ''] = [await process.read(streams[0]), await process.read(streams[1])]
    const length = Math.min(firstChunk.length, secondChunk.length)
    if (length === 0 && firstChunk !== secondChunk && !options.has('s'))
      await process.printError(`EOF on ${firstChunk === '' ? first : second}`)
    if (length === 0) return Number(firstChunk !== secondChunk)
    for (let at = 0; at < length; at++) {
      if (firstChunk[at] !== secondChunk[at])
        return process
          .print(options.has('s') ? '' : `${first} ${second} differ: char ${bytes + at + 1}, line ${line}\n`)
          .then(() => 1)
      if (firstChunk[at] === '\n') line++
    }
    bytes += length
    streams[0].unread(firstChunk.slice(length))
    streams[1].unread(secondChunk.slice(length))
  }
}

export const digestPrograms: Readonly<Record<string, Program>> = {
  ...{ base64, cmp },
  ...Object.fromEntries(
    ['md5', 'sha1', 'sha256', 'sha512'].map(algorithm => [`${algorithm}sum`, createChecksumProgram(algorithm)])
  )
}
