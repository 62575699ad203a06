// Parses and formats PEM blocks (RFC 7468). Like Go's parser, it skips malformed blocks and any text between blocks.

import { binaryOfBase64 } from './base64.js'

export interface Pem {
  readonly type: string
  readonly hasHeaders: boolean
  /** The content as canonical Base64 without whitespace, so equal bytes give equal strings. */
  readonly base64: string
}

export function readPem(text: string): Pem[] {
  const blocks: Pem[] = []
  let open: { type: string; hasHeaders: boolean; base64: string } | undefined
  for (const line of text.split('\n')) {
    const [, edge, type = ''] = /^-----(BEGIN|END) (.*)-----$/.exec(line.trimEnd()) ?? []
    if (edge === 'BEGIN') open = { type, hasHeaders: false, base64: '' }
    else if (open === undefined) continue
    else if (edge === 'END') {
      const binary = type === open.type && open.base64.length % 4 === 0 ? binaryOfBase64(open.base64) : undefined
      if (binary !== undefined) blocks.push({ ...open, base64: btoa(binary) })
      open = undefined
    } else if (open.base64 === '' && line.includes(':')) open.hasHeaders = true
    else open.base64 += line.replace(/[ \t\r]/g, '')
  }
  return blocks
}

export const formatPem = ({ type, base64 }: Pick<Pem, 'type' | 'base64'>): string =>
  `-----BEGIN ${type}-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END ${type}-----\n`
