// Packs the envtest folder as a gzipped POSIX ustar archive, which is the format that `setup-envtest sideload` takes.

import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { pack } from 'tar-stream'
import type { EnvtestScripts } from './binaries-folder.js'

export async function createEnvtestArchive(programs: EnvtestScripts): Promise<Buffer> {
  const archive = pack()
  for (const [name, text] of Object.entries(programs))
    archive.entry({ name: `controller-tools/envtest/${name}`, mode: 0o755, mtime: new Date(0) }, text)
  archive.finalize()
  return gzipSync(await buffer(archive))
}
