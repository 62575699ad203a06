// The file of `--accept` has one finding id per line. `#` starts a comment.

import { toPrintableLine, wrapText } from '../../runtime/std/index.js'
import type { Finding } from './finding.js'

const commentWidth = 78

export const parseAcceptFile = (file: string, text: string): string[] =>
  text.split(/\r\n?|\n/).flatMap((line, at) => {
    const id = line.replace(/#.*/, '').trim()
    if (!/[\s,;'"]/.test(id)) return id || []
    throw new Error(`${file}:${at + 1}: expected one finding id, as the report prints it; comments must start with #`)
  })

export const formatAcceptLines = ({ id, title }: Finding): string =>
  `${wrapText(toPrintableLine(title), commentWidth).replace(/^/gm, '# ')}\n${id}\n`
