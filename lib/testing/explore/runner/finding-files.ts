// Writes the operator's log, the trace and any manifests for a finding.
//
// The files are named after the finding's id, so a later exploration overwrites only the files of the same finding.

import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { sha256, toPrintable } from '../../../runtime/std/index.js'
import { writePrivateFile } from '../../../tools/findings/node/index.js'
import { buildFindingTrace, type Finding, redactedLogOf } from '../analysis/index.js'

const hashLength = 6

/** A write error goes to `onFailure`, so that a full disk does not cost the user the report. */
export function writeFindingFiles(
  folder: string,
  finding: Finding,
  onFailure: (text: string) => void
): { log?: string; trace?: string; steps?: string } {
  const name = join(folder, `${finding.oracle}-${sha256(finding.id).toHex().slice(0, hashLength)}`)
  const [log, trace] = [`${name}.log`, `${name}.trace`]
  try {
    const reason = writePrivateFile(log, formatLog(finding))
    if (reason !== undefined) onFailure(`Other users may be able to read ${log}: ${reason}`)
    writePrivateFile(trace, buildFindingTrace(finding))
    if (finding.manifests === undefined) return { log, trace }
    const [first, second] = finding.manifests
    writePrivateFile(`${name}.yaml`, [first, second, first].join('---\n'))
    return { log, trace, steps: `${name}.yaml` }
  } catch (error) {
    onFailure(`Could not write the log and trace ${name}: ${(error as Error).message}`)
    return {}
  }
}

/** The log starts with kabuki's actions, with timestamps to compare with the operator's own. */
function formatLog({ id, run }: Finding): string {
  const head = [id, ...run.marks.map(({ atMs, text }) => `${new Date(atMs).toISOString()} ${text}`)]
  return toPrintable(
    `${head.map(line => `# ${line}\n`).join('')}\n${stripVTControlCharacters(redactedLogOf(run)).replaceAll('\r\n', '\n')}`
  )
}
