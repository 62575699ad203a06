// kabuki envtest: says where the folder is that envtest starts its control plane from, or writes it as an archive.

import { writeFileSync } from 'node:fs'
import { archiveOf, envtestFolder, envtestPrograms } from '../../lib/testing/index.js'
import { write } from '../output.js'

export function envtest({ tar, plain = false }: { readonly tar?: string; readonly plain?: boolean }): void {
  const programs = envtestPrograms(plain)
  if (tar === undefined) write(`${envtestFolder(programs)}\n`)
  else if (tar === '-') process.stdout.write(archiveOf(programs))
  else writeFileSync(tar, archiveOf(programs))
}
