// Formats findings as text, 80 columns wide. Ids, paths and commands are never wrapped, so they can be pasted.
// User-supplied text never starts a line.

import { firstLines, firstNames, formatCount, toPrintableLine, wrapText } from '../../runtime/std/index.js'
import { type Finding, groupByCause } from './finding.js'

const width = 80
const labelWidth = 11
const evidenceLinesMax = 6
const listedMax = 20

/** Prefixes the first line with `head`, and indents the other lines to match. */
export const hangingIndent = (head: string, text: string, indent = head.length): string[] =>
  wrapText(toPrintableLine(text), width - Math.max(indent, head.length))
    .split('\n')
    .map((line, index) => `${index === 0 ? head : ' '.repeat(indent)}${line}`)

const label = (name: string): string => `  ${name}`.padEnd(labelWidth)

export const fieldLines = (name: string, text: string | undefined, extraIndent = 0): string[] =>
  text === undefined ? [] : hangingIndent(label(name), text, labelWidth + extraIndent)

export const unwrappedFieldLines = (name: string, text: string | undefined): string[] =>
  text === undefined ? [] : [`${label(name)}${text}`]

export const patchText = ({ description, result, isOffered }: NonNullable<Finding['patch']>): string =>
  isOffered ? `${description} ${result}` : result

const listIds = (findings: readonly Finding[]): string =>
  firstNames(
    findings.map(({ id }) => id),
    listedMax
  )

/** Lists each cause once. The title, the evidence and the command are those of its first object. */
export const findingsText = (findings: readonly Finding[]): string =>
  groupByCause(findings)
    .map(([{ id, title, evidence, replay, watch, patch }, ...others], index) =>
      [
        ...hangingIndent(`FINDING ${index + 1}  `, title),
        ...firstLines(evidence.join('; ').split('\n').filter(Boolean), evidenceLinesMax).flatMap((line, at) =>
          fieldLines(at === 0 ? 'evidence' : '', line)
        ),
        ...fieldLines(patch?.isOffered === true ? 'patch' : 'no patch', patch && patchText(patch)),
        ...unwrappedFieldLines('id', id),
        ...fieldLines('likewise', others.length === 0 ? undefined : listIds(others)),
        ...unwrappedFieldLines('replay', replay && toPrintableLine(replay)),
        ...unwrappedFieldLines('watch', watch && toPrintableLine(watch))
      ].join('\n')
    )
    .join('\n\n')

/** Gives the details of the important findings, with one command each, and then one line for each ordinary kind. */
export function shortFindingsText(findings: readonly Finding[]): string {
  const important = findings.filter(({ summary }) => summary === undefined).map(withOneCommand)
  const ordinary = findings.filter(({ summary }) => summary !== undefined)
  const heading = important.length === 0 ? 'Findings' : 'Other findings'
  return [findingsText(important), ordinaryLines(heading, ordinary).join('\n')].filter(Boolean).join('\n\n')
}

function withOneCommand(finding: Finding): Finding {
  const { replay: _, ...rest } = finding
  return finding.watch === undefined ? finding : rest
}

const hasPatch = ({ patch }: Finding): boolean => patch?.isOffered === true

function ordinaryLines(heading: string, findings: readonly Finding[]): string[] {
  if (findings.length === 0) return []
  const byKind = Map.groupBy(findings, finding => finding.id.replace(/:.*/s, ''))
  const lines = [...byKind].flatMap(([kind, own]) => {
    const objects = own.map(finding => finding.id.slice(kind.length + 1) + (hasPatch(finding) ? '*' : ''))
    return hangingIndent('- ', `${kind}: ${own[0]?.summary} ${firstNames(objects, listedMax)}`)
  })
  const legend = findings.some(hasPatch) ? ', and * marks those with a patch' : ''
  return [`${heading} (an id is KIND:OBJECT${legend})`, ...lines]
}

export const acceptedLines = (accepted: readonly Finding[]): string[] =>
  accepted.length === 0
    ? []
    : hangingIndent('', `Accepted ${formatCount(accepted.length, 'finding')}: ${listIds(accepted)}`, 2)
