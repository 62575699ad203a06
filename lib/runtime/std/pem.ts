// PEM: blocks of base64 in a text (RFC 7468), read as Go reads them. Text between blocks, and a block that is damaged, are passed over.

import { binaryOfBase64 } from './base64.js'

export interface Pem {
  readonly type: string
  readonly hasHeaders: boolean
  /** Without white space. Equal bytes give equal text. */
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
