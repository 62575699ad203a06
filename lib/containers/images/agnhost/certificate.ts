// Loads the serving certificate of an agnhost server from files. The image's built-in certificate is generated on
// demand.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Certificate, ProgramContext } from '../stand-in-program-interface.js'

const builtInFilePattern = /^\/?localhost\.(crt|key)$/

/** The content of /localhost.crt in the image. StatefulSet tests probe that file and move it away. */
export const placeholderCertificate = 'This stand-in makes its certificate when a server needs it.\n'

/** Returns the certificate and its key, or an error message. */
export function* loadCertificate(
  process: ProgramContext,
  certFile: string,
  keyFile: string
): Flow<Certificate | string> {
  const texts: string[] = []
  for (const path of [certFile, keyFile]) {
    const entry = yield* process.open(path.startsWith('/') ? path : `/${path}`)
    if (typeof entry !== 'string' && entry.kind === 'file') texts.push(new TextDecoder().decode(entry.bytes))
    else if (!builtInFilePattern.test(path)) return typeof entry === 'string' ? entry : `read ${path}: is a directory`
  }
  const [certPem, keyPem] = texts
  if (certPem !== undefined && certPem !== placeholderCertificate && keyPem !== undefined) return { certPem, keyPem }
  return (yield* process.certificate()) ?? 'no certificate could be made'
}
