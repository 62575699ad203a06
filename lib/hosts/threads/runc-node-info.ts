// The machine information that Nodes with real containers report before their runtime has started.

import { execFile } from 'node:child_process'
import { release } from 'node:os'

const timeoutMs = 10_000
/** Maps the architecture names of Node.js to those of Go, where they differ. */
const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' }

export const readRuncNodeInfo = (): Promise<Record<'version' | 'architecture' | 'kernelVersion', string>> =>
  new Promise(resolve => {
    execFile('runc', ['--version'], { timeout: timeoutMs }, (_error, stdout) => {
      const version = /version (\S+)/.exec(stdout)?.[1] ?? 'unknown'
      resolve({ version, architecture: architectures[process.arch] ?? process.arch, kernelVersion: release() })
    })
  })
