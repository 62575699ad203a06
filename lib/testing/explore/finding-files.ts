// Finding files: the operator's log and the trace of a run that shows a finding.
//
// They are named after the finding's id, so a later exploration replaces only those of the same finding. Nothing else in the folder is touched.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { type Finding, traceOf } from '../../proof/explore/index.js'
import { hexOf, printable, sha256 } from '../../runtime/std/index.js'

const hashLength = 6
const ownerOnly = { mode: 0o600 } // An operator may log what a Secret holds.

/** A full disk must not cost the report: it is told to `onFailure`. */
export function writeFindingFiles(folder: string, finding: Finding, onFailure: (text: string) => void): { log?: string; trace?: string } {
  const name = join(folder, `${finding.oracle}-${hexOf(sha256(finding.id)).slice(0, hashLength)}`)
  const [log, trace] = [`${name}.log`, `${name}.trace`]
  try {
    writeFileSync(log, logOf(finding), ownerOnly)
    writeFileSync(trace, traceOf(finding), ownerOnly)
    return { log, trace }
  } catch (error) {
    onFailure(`Could not write the log and trace ${name}: ${(error as Error).message}`)
    return {}
  }
}

/** What kabuki did stands first, with times that can be held against the operator's own. */
function logOf({ id, run }: Finding): string {
  const head = [id, ...run.marks.map(({ atMs, text }) => `${new Date(atMs).toISOString()} ${text}`)]
  return printable(`${head.map(line => `# ${line}\n`).join('')}\n${stripVTControlCharacters(run.log).replaceAll('\r\n', '\n')}`)
}
