// Reads the static tokens of `--token-auth-file users.csv`.

import type { ListedToken } from '../../lib/kubernetes/apiserver/index.js'
import { textOf } from './file-text.js'

export async function tokensOf(file: string | undefined): Promise<readonly ListedToken[]> {
  if (file === undefined) return []
  const text = textOf(file)
  const { parseTokenFile } = await import('../../lib/kubernetes/apiserver/index.js')
  const parsed = parseTokenFile(text)
  if (!parsed.ok) throw new Error(`--token-auth-file ${file}, ${parsed.fault}`)
  return parsed.tokens
}
