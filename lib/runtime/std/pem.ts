// Parses and formats PEM blocks (RFC 7468). Like Go's parser, it skips malformed blocks and any text between blocks.

import { tryAtob } from './base64.js'

export interface PemBlock {
  readonly type: string
  readonly hasHeaders: boolean
  /** The content as canonical Base64 without whitespace, so equal bytes give equal strings. */
  readonly base64: string
}

export function readPem(text: string): PemBlock[] {
  const blocks: PemBlock[] = []
  let current: { type: string; hasHeaders: boolean; base64: string } | undefined
  for (const line of text.split('\n')) {
    const [, boundary, type = ''] = /^-----(BEGIN|END) (.*)-----$/.exec(line.trimEnd()) ?? []
    if (boundary === 'BEGIN') current = { type, hasHeaders: false, base64: '' }
    else if (current === undefined) continue
    else if (boundary === 'END') {
      const binary = type === current.type && current.base64.length % 4 === 0 ? tryAtob(current.base64) : undefined
      if (binary !== undefined) blocks.push({ ...current, base64: btoa(binary) })
      current = undefined
    } else if (current.base64 === '' && line.includes(':')) current.hasHeaders = true
    else current.base64 += line.replace(/[ \t\r]/g, '')
  }
  return blocks
}

export const formatPem = ({ type, base64 }: Pick<PemBlock, 'type' | 'base64'>): string =>
  `-----BEGIN ${type}-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END ${type}-----\n`
