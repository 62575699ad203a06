// Gives access to the Go modules of an upstream release. The `go` command downloads them into its cache.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { KubernetesVersion } from '../../lib/kubernetes/feature-gates/index.js'

/** The patch release that we read for each minor version. */
const patches: Readonly<Record<KubernetesVersion, number>> = { '1.34': 3, '1.35': 12, '1.36': 8, '1.37': 3 }

const directories = new Map<string, string>()

/** Returns where a package or file such as `k8s.io/api/core/v1` is on this machine. */
export function sourcePath(version: KubernetesVersion, path: string): string {
  const [host, name, ...rest] = path.split('/')
  const module = `${host}/${name}@v${name === 'kubernetes' ? version : version.replace(/^1/, '0')}.${patches[version]}`
  const directory: string = directories.getOrInsertComputed(
    module,
    () => JSON.parse(execFileSync('go', ['mod', 'download', '-json', module], { cwd: tmpdir(), encoding: 'utf8' })).Dir
  )
  return join(directory, ...rest)
}

export const readSource = (version: KubernetesVersion, path: string): string =>
  readFileSync(sourcePath(version, path), 'utf8')
