// Certificate: what a server of agnhost shows: from files, or the one that the image brings with it. That one is made when it is first needed.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Certificate, Process } from '../program.js'

const own = /^\/?localhost\.(crt|key)$/

/** What the image has as /localhost.crt. Tests of StatefulSets probe that file, and move it away. */
export const certificateFile = 'This stand-in makes its certificate when a server needs it.\n'

/** A text says what is wrong. */
export function* certificateIn(process: Process, certFile: string, keyFile: string): Flow<Certificate | string> {
  const texts: string[] = []
  for (const path of [certFile, keyFile]) {
    const entry = yield* process.open(path.startsWith('/') ? path : `/${path}`)
    if (typeof entry !== 'string' && entry.kind === 'file') texts.push(new TextDecoder().decode(entry.bytes))
    else if (!own.test(path)) return typeof entry === 'string' ? entry : `read ${path}: is a directory`
  }
  const [certPem, keyPem] = texts
  if (certPem !== undefined && certPem !== certificateFile && keyPem !== undefined) return { certPem, keyPem }
  return (yield* process.certificate()) ?? 'no certificate could be made'
}
