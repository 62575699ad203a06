// `kabuki envtest` prints the directory that holds the control plane programs for envtest, or writes them as an
// archive.

import { writeFileSync } from 'node:fs'
import { versionInEnvironment } from '../../lib/hosts/threads/index.js'
import { requireUnix } from '../../lib/runtime/platform/index.js'
import { createEnvtestArchive, envtestFolder, envtestScripts } from '../../lib/testing/index.js'
import { writeData } from '../output.js'

interface EnvtestOptions {
  readonly tar?: string
  readonly plain?: boolean
  readonly clock?: boolean
  readonly kubernetesVersion?: string
}

export async function envtest({ tar, plain = false, clock = false, kubernetesVersion }: EnvtestOptions): Promise<void> {
  requireUnix('envtest')
  const programs = envtestScripts(plain, kubernetesVersion ?? versionInEnvironment(), clock)
  if (tar === undefined) writeData(`${envtestFolder(programs)}\n`)
  else if (tar === '-') process.stdout.write(await createEnvtestArchive(programs))
  else writeFileSync(tar, await createEnvtestArchive(programs))
}
