// Programs that encode, checksum and compare bytes: base64, md5sum, the sha*sum family and cmp.

import { createHash } from 'node:crypto'
import { fromBuffer, toBuffer } from '../../system/bytes.js'
import { Failure, reasonOf, trying } from '../../system/failures.js'
import { parseOptions } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { eachInput, lines, pieces } from '../../system/readers.js'
import type { Stream } from '../../system/streams.js'

const base64: Program = (process, args) => {
  const options = parseOptions(args, 'd|decode w|wrap= i|ignore-garbage')
  const width = options.number('w') ?? 76
  return eachInput(process, options.expect(0, 1), async stream => {
    if (options.has('d')) return decode(process, stream, options.has('i') || process.isBusyBox)
    let [bytes, text] = ['', '']
    const flush = async (count: number): Promise<void> => {
      text += toBuffer(bytes.slice(0, count)).toString('base64')
      bytes = bytes.slice(count)
      const whole = text.length - (width === 0 ? 0 : text.length % width)
      await process.print(width === 0 ? text : text.slice(0, whole).replace(new RegExp(`.{${width}}`, 'g'), '$&\n'))
      text = text.slice(whole)
    }
    for await (const piece of pieces(process, stream)) {
      bytes += piece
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
  for await (const piece of pieces(process, stream)) {
    text += piece.replace(ignoresGarbage ? /[^A-Za-z\d+/=]/g : /\n/g, '')
    const garbage = text.search(/[^A-Za-z\d+/=]/)
    const whole = garbage < 0 ? text.length - (text.length % 4) : garbage
    await print(text.slice(0, whole))
    if (garbage >= 0) throw new Failure('invalid input')
    text = text.slice(whole)
  }
  await print(text)
  if (text !== '') throw new Failure('invalid input')
}

const summer =
  (algorithm: string): Program =>
  (process, args) => {
    const options = parseOptions(args, 'c|check s|status quiet')
    const sumOf = async (stream: Stream): Promise<string> => {
      const hash = createHash(algorithm)
      for await (const piece of pieces(process, stream)) hash.update(piece, 'latin1')
      return hash.digest('hex')
    }
    return eachInput(process, options.operands, async (stream, name) => {
      if (!options.has('c')) return process.print(`${await sumOf(stream)}  ${name}\n`)
      let [checked, failed] = [0, 0]
      for await (const line of lines(process, stream)) {
        const [, wanted, file = ''] = /^([\da-fA-F]{32,}) [ *]?(.+)$/.exec(line) ?? []
        if (wanted === undefined) continue
        const sum = await process.using(file, 'read', sumOf).catch(error => process.complain(`${file}: ${reasonOf(error)}`))
        const isRight = sum === wanted.toLowerCase()
        checked++
        failed += Number(!isRight)
        if (!options.has('s') && !(isRight && options.has('quiet'))) await process.print(`${file}: ${isRight ? 'OK' : 'FAILED'}\n`)
      }
      if (checked === 0) throw new Failure(`${name}: no properly formatted checksum lines found`)
      if (failed > 0 && !options.has('s')) await process.complain(`WARNING: ${failed} of ${checked} computed checksums did NOT match`)
      return Number(failed > 0)
    })
  }

const cmp: Program = async (process, args) => {
  const options = parseOptions(args, 's|silent|quiet')
  const [first, second = '-'] = options.expect(1, 2)
  const open = async (name: string): Promise<Stream> =>
    name === '-' ? process.file(0) : process.keep(await trying(name, process.open(name, 'read'), 2))
  const both = async (): Promise<readonly [Stream, Stream]> => [await open(first), await open(second)]
  const streams = await both().catch(error => (options.has('s') ? undefined : Promise.reject(error)))
  if (streams === undefined) return 2
  for (let [bytes, line] = [0, 1]; ; ) {
    const [one = '', other = ''] = [await process.read(streams[0]), await process.read(streams[1])]
    const length = Math.min(one.length, other.length)
    if (length === 0 && one !== other && !options.has('s')) await process.complain(`EOF on ${one === '' ? first : second}`)
    if (length === 0) return Number(one !== other)
    for (let at = 0; at < length; at++) {
      if (one[at] !== other[at])
        return process.print(options.has('s') ? '' : `${first} ${second} differ: char ${bytes + at + 1}, line ${line}\n`).then(() => 1)
      if (one[at] === '\n') line++
    }
    bytes += length
    streams[0].unread(one.slice(length))
    streams[1].unread(other.slice(length))
  }
}

export const digestPrograms: Readonly<Record<string, Program>> = {
  ...{ base64, cmp },
  ...Object.fromEntries(['md5', 'sha1', 'sha256', 'sha512'].map(algorithm => [`${algorithm}sum`, summer(algorithm)]))
}
