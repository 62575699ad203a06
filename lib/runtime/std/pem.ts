// Parses and formats PEM blocks (RFC 7468).

import { decode, encode } from '@peculiar/utils/pem'

export interface PemBlock {
  readonly type: string
  readonly hasHeaders: boolean
  readonly bytes: Uint8Array
}

/** Like Go's parser, it skips malformed blocks and any text between blocks. */
export function readPem(text: string): PemBlock[] {
  const sections = text.split(/^(?=-----BEGIN )/m).filter(section => section.startsWith('-----BEGIN '))
  return sections.flatMap(section => {
    try {
      return decode(section).map(({ label, headers, data }) => ({ type: label, hasHeaders: !!headers, bytes: data }))
    } catch {
      return []
    }
  })
}

export const formatPem = ({ type, bytes }: Pick<PemBlock, 'type' | 'bytes'>): string => encode(type, bytes)
