// kabuki envtest: says where the folder is that envtest starts its control plane from, or writes it as an archive.

import { writeFileSync } from 'node:fs'
import { archiveOf } from '../envtest/archive.js'
import { envtestFolder, envtestPrograms } from '../envtest/folder.js'
import { write } from '../output.js'

export function envtest({ tar }: { readonly tar?: string }): void {
  if (tar === undefined) write(`${envtestFolder()}\n`)
  else if (tar === '-') process.stdout.write(archiveOf(envtestPrograms()))
  else writeFileSync(tar, archiveOf(envtestPrograms()))
}
