// `kabuki kubectl` runs the kubectl on PATH with the cluster's kubeconfig.

import { existsSync } from 'node:fs'
import * as path from 'node:path'
import { kabukiCommand } from '../../lib/hosts/threads/index.js'
import { runUserProgram } from '../run-with-kubeconfig.js'
import { isRunning, notRunningMessage } from './control-client.js'

const pingTimeoutMs = 2_000
const offlineVerbs = ['completion', 'config', 'help', 'kustomize', 'options', 'plugin']
const clusterlessFlags = /^(-h|--help|--client(=true)?|--kubeconfig(=.*)?|-s|--server(=.*)?)$/

export async function kubectl(args: readonly string[], { dataDir }: { readonly dataDir: string }): Promise<void> {
  const kubeconfig = path.resolve(dataDir, 'kubeconfig')
  if (needsCluster(args) && !existsSync(kubeconfig))
    throw new Error(`${kubeconfig} does not exist: \`${kabukiCommand('up', dataDir)}\` starts a cluster and writes it`)
  // Without this check, kubectl would report a connection error, or reach another server that has taken the stopped
  // cluster's port.
  if (needsCluster(args) && !(await isRunning(dataDir, pingTimeoutMs))) throw new Error(notRunningMessage(dataDir))
  process.exitCode = await runUserProgram('kubectl', args, kubeconfig).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
    throw new Error(
      'kubectl was not found on PATH. To install it, see https://kubernetes.io/docs/tasks/tools/. ' +
        `Any other Kubernetes client works with KUBECONFIG=${kubeconfig}`
    )
  })
}

/** Only the arguments before `--` belong to kubectl. */
function needsCluster(args: readonly string[]): boolean {
  const end = args.indexOf('--')
  const kubectlArgs = end < 0 ? args : args.slice(0, end)
  const verb = kubectlArgs.find(arg => !arg.startsWith('-'))
  return verb !== undefined && !offlineVerbs.includes(verb) && !kubectlArgs.some(arg => clusterlessFlags.test(arg))
}
