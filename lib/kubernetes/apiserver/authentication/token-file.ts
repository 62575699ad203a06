// Parses the static token file of upstream's --token-auth-file. Each line has the form
// `token,user,uid,"group1,group2"`, in the dialect of Go's encoding/csv. A byte order mark and all styles of line
// endings are accepted.

import type { User } from './user.js'

export interface StaticToken {
  readonly token: string
  readonly user: User
}

export type TokenFile =
  | { readonly ok: true; readonly tokens: readonly StaticToken[] }
  | { readonly ok: false; readonly fault: string }

const columnsMin = 3

export function parseTokenFile(text: string): TokenFile {
  const tokens: StaticToken[] = []
  const rows = parseCsv(text.replace(/^\uFEFF/, ''))
  if ('fault' in rows) return { ok: false, fault: rows.fault }
  for (const { line, cells } of rows.rows) {
    const [token = '', name = '', uid = '', groups] = cells
    if (cells.length < columnsMin) {
      const fault = `line ${line}: there must be at least ${columnsMin} columns (token, user name, user uid), found ${cells.length}`
      return { ok: false, fault }
    }
    if (token === '') continue // Upstream also skips empty tokens.
    const user = {
      name,
      groups: groups === undefined || groups === '' ? [] : groups.split(','),
      ...(uid !== '' && { uid })
    }
    tokens.push({ token, user }) // If a token appears twice, the last one wins.
  }
  return { ok: true, tokens }
}

interface Row {
  readonly line: number
  readonly cells: readonly string[]
}

/** A quoted cell may contain commas, line breaks and doubled quotes. */
function parseCsv(text: string): { readonly rows: readonly Row[] } | { readonly fault: string } {
  const rows: Row[] = []
  let cells: string[] = []
  let line = 1
  let startLine = 1
  const cell = /(?:"((?:[^"]|"")*)"|([^",\r\n][^,\r\n]*|))(,|\r\n|\r|\n|$)/y
  while (cell.lastIndex < text.length || cells.length > 0) {
    const match = cell.exec(text)
    if (match === null) return { fault: `line ${line}: a quote is out of place` }
    const [, quoted, plain = '', end] = match
    if (quoted === undefined && plain.includes('"')) return { fault: `line ${line}: a quote is out of place` }
    cells.push(quoted === undefined ? plain : quoted.replaceAll('""', '"'))
    line += (quoted ?? '').split('\n').length - 1
    if (end === ',') continue
    if (cells.length > 1 || cells[0] !== '') rows.push({ line: startLine, cells }) // Skip empty lines.
    cells = []
    startLine = ++line
  }
  return { rows }
}
