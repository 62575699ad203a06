// Reads the static tokens of `--token-auth-file users.csv`.

import type { StaticToken } from '../../lib/kubernetes/apiserver/index.js'
import { readOptionFile } from './read-option-file.js'

export async function readTokenFile(file: string | undefined): Promise<readonly StaticToken[]> {
  if (file === undefined) return []
  const text = readOptionFile(file)
  const { parseTokenFile } = await import('../../lib/kubernetes/apiserver/index.js')
  const parsed = parseTokenFile(text)
  if (!parsed.ok) throw new Error(`--token-auth-file ${file}, ${parsed.fault}`)
  return parsed.tokens
}
