// Parses what `kubectl top pods` prints, with any of its flags (k8s.io/kubectl/pkg/metricsutil). It splits lines at
// white space, because the columns of `--sum` are not aligned. An error never quotes the text.

import { errorAt } from '../manifests/index.js'

export interface UsageRow {
  readonly line: number
  /** These are one to three of the namespace, the pod and the container, in that order. */
  readonly names: readonly string[]
  /** This is unknown for two names without a header, which either `-A` or `--containers` has printed. */
  readonly hasNamespace: boolean | undefined
  readonly milliCores: number
  readonly mebibytes: number
}

export interface UsageTable {
  readonly file: string
  readonly rows: readonly UsageRow[]
}

export const usageCommand = '`kubectl top pods -A --containers`'

const headerPattern = /^((?:NAMESPACE )?(?:POD )?NAME) CPU\(cores\) MEMORY\(bytes\)(?: SWAP\(bytes\))?$/
const rowPattern = /^([a-z\d][\w.-]*(?: [\w.-]+){0,2}) (\d{1,9})m (\d{1,9})Mi(?: \d+Mi| <unknown>)?$/
const nodesPattern = /^NAME CPU\(cores\) CPU\(?%|^[a-z\d][\w.-]* (\d+m (\d+%|<unknown>) \d+Mi|<unknown> <unknown>) /
/** These are the two lines of `--sum`, comments, the command after a prompt, and kubectl's warnings. */
const skippedPattern = /^$|^_+ _+|^\d+m \d+Mi( \d+Mi)?$|^#| top (po|no)(d|ds|de|des)?( |$)|^Warning: /
const emptyPattern = /^No resources found|^error: metrics .*not available/i
/** A table shows what it is within this many characters. */
const headLength = 2_000
/** Some container runtimes report a pod's sandbox under this name. */
const sandboxName = 'POD'

const linesOf = (text: string): string[] => text.split(/\r\n?|\n/).map(line => line.trim().replace(/\s+/g, ' '))

/** Whether `kubectl top` printed the text. A manifest may have a table in a string, but that is indented. */
export function isUsageTable(text: string): boolean {
  const head = text.slice(0, headLength)
  if (/^(NAME|POD).* CPU\(cores\) /m.test(head)) return true
  const first = linesOf(head).find(line => !skippedPattern.test(line))
  return [headerPattern, rowPattern, nodesPattern, emptyPattern].some(pattern => pattern.test(first ?? ''))
}

/** The text can hold several tables, such as one for each namespace. */
export function parseUsageTable(text: string, file: string): UsageTable {
  const rows: UsageRow[] = []
  let columns: readonly string[] | undefined
  for (const [index, content] of linesOf(text).entries()) {
    const line = index + 1
    const header = headerPattern.exec(content)?.[1]
    if (header !== undefined) columns = header.split(' ')
    if (header !== undefined || skippedPattern.test(content) || emptyPattern.test(content)) continue
    if (nodesPattern.test(content))
      throw errorAt(
        { file, line },
        `this shows the usage of nodes, but an export takes that of pods: use ${usageCommand}`
      )
    const row = parseRow(content, line, columns)
    if (row === undefined)
      throw errorAt(
        { file, line },
        `this is not a row of its table, with names and amounts such as 250m 64Mi: correct it, or save ${usageCommand} again`
      )
    if (row.names.at(-1) !== sandboxName) rows.push(row)
  }
  return { file, rows }
}

function parseRow(content: string, line: number, columns: readonly string[] | undefined): UsageRow | undefined {
  const [, joinedNames, cpu, memory] = rowPattern.exec(content) ?? []
  const names = joinedNames?.split(' ')
  if (names === undefined || (columns !== undefined && columns.length !== names.length)) return undefined
  const hasNamespace = columns?.includes('NAMESPACE') ?? (names.length === 2 ? undefined : names.length === 3)
  return { line, names, hasNamespace, milliCores: Number(cpu), mebibytes: Number(memory) }
}
