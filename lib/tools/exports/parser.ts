// Parses what `kubectl get` and `kubectl cluster-info dump` print, as YAML or JSON, and what `kubectl top pods` prints.
// An error never quotes the text, which may hold secrets.

import { isMap } from '../../kubernetes/object/index.js'
import { iterateNonEmptyDocuments, type ListItemListener, valueOfNode } from '../../kubernetes/yaml/index.js'
import { errorAt, type Manifest, toManifests } from '../manifests/index.js'
import { isUsageTable, parseUsageTable, type UsageTable } from './usage-table.js'

export interface ParsedExport {
  readonly manifests: readonly Manifest[]
  /** The kinds of lists such as a PodList. An empty one shows that the cluster has no such object. */
  readonly listedKinds: readonly string[]
  readonly usageTables?: readonly UsageTable[]
}

interface Document {
  readonly value: unknown
  readonly line?: number
}

/** A dump on standard output has each container's log between its lists. */
const logsPattern = /^==== START logs for .*?^==== END logs for [^\n]*/gms
const jsonStart = /^\s*(\[\s*)?\{\s*"/
const betweenJsonObjects = /(?<=\})(?=\s*\n\{)/

export function parseExport(input: string, file: string): ParsedExport {
  if (isUsageTable(input)) return { manifests: [], listedKinds: [], usageTables: [parseUsageTable(input, file)] }
  const text = input.replace(logsPattern, logs => logs.replace(/[^\n]+/g, ''))
  const documents = jsonStart.test(text) ? parseJsonDocuments(text, file) : parseYamlDocuments(text, file)
  for (const { value, line } of documents)
    if (isMap(value) && value.items !== undefined && value.kind === undefined)
      throw errorAt(
        { file, line },
        'the list has no kind, so the file was cut off or kubectl is too old: export it again'
      )
  return {
    manifests: documents.flatMap(({ value }) => toManifests(value, { file })),
    listedKinds: documents.flatMap(({ value }) => /^(\w+)List$/.exec(isMap(value) ? String(value.kind) : '')?.[1] ?? [])
  }
}

function parseJsonDocuments(text: string, file: string): Document[] {
  return text.split(betweenJsonObjects).map((piece, index, pieces) => {
    try {
      return { value: JSON.parse(piece) }
    } catch (error) {
      const lineInPiece = /\(line (\d+) column \d+\)$/.exec((error as Error).message)?.[1]
      const linesBefore = pieces.slice(0, index).reduce((sum, before) => sum + before.split('\n').length - 1, 0)
      const line = lineInPiece === undefined ? undefined : linesBefore + Number(lineInPiece)
      throw errorAt({ file, line }, 'this is not valid JSON, so the file is damaged or was cut off: export it again')
    }
  })
}

/** The items of a list are converted one by one, because a tree of all would take ten times the memory of the text. */
function parseYamlDocuments(text: string, file: string): Document[] {
  const documents: Document[] = []
  const items: unknown[] = []
  const takeItem: ListItemListener = (item, ancestors) => {
    const key = ancestors.length === 2 ? ancestors[0]?.items.at(-1) : undefined
    if (key?.type !== 'scalar' || key.text !== 'items') return undefined
    items.push(valueOfNode(item))
    return 'taken'
  }
  try {
    for (const { value, line } of iterateNonEmptyDocuments(text, takeItem))
      documents.push({ value: items.length === 0 ? value : { ...(value as object), items: items.splice(0) }, line })
  } catch (error) {
    const [, line, reason] = /^(?:yaml: )?(?:line (\d+): )?([^`'"\n]*)/.exec((error as Error).message) ?? []
    const place = { file, line: line === undefined ? undefined : Number(line) }
    throw errorAt(place, `this is not valid YAML (${reason?.trim()}), so the file is damaged: export it again`)
  }
  return documents
}
