// Reads the static tokens of `--token-auth-file users.csv`. Each line has the form `token,user,uid,"group1,group2"`.

import { type Info, parse } from 'csv-parse/sync'
import type { StaticToken } from '../../lib/kubernetes/apiserver/index.js'
import { readOptionFile } from './read-option-file.js'

interface Row {
  readonly record: readonly string[]
  readonly info: Info
}

const columnsMin = 3

export function readTokenFile(file: string | undefined): readonly StaticToken[] {
  if (file === undefined) return []
  const text = readOptionFile(file)
  try {
    return parseTokenFile(text)
  } catch (error) {
    throw new Error(`--token-auth-file ${file}, ${(error as Error).message}`)
  }
}

/** Throws an error that names the first invalid line. If a token appears twice, the last one wins. */
export const parseTokenFile = (text: string): StaticToken[] => parseRows(text).flatMap(row => tokenOf(row) ?? [])

function parseRows(text: string): readonly Row[] {
  const options = { bom: true, info: true, relax_column_count: true, skip_empty_lines: true }
  try {
    return parse(text, { ...options, record_delimiter: ['\r\n', '\n', '\r'] }) as unknown as Row[]
  } catch (error) {
    throw new Error(`line ${(error as Info).lines}: a quote is out of place`)
  }
}

function tokenOf({ record, info }: Row): StaticToken | undefined {
  const [token, name = '', uid, groups] = record
  if (record.length < columnsMin) {
    const rule = `there must be at least ${columnsMin} columns (token, user name, user uid)`
    throw new Error(`line ${info.lines}: ${rule}, found ${record.length}`)
  }
  if (!token) return undefined // Upstream also skips empty tokens.
  return { token, user: { name, groups: groups ? groups.split(',') : [], ...(uid && { uid }) } }
}
