// `kabuki node join-command` prints only the join command on stdout. Instructions for the administrator go to stderr.

import type { JoinCommand, JoinParams } from '../../../lib/hosts/threads/index.js'
import { addDataDirToCommands } from '../../../lib/hosts/threads/index.js'
import { standInLabel } from '../../../lib/kubernetes/names/index.js'
import { printWarning, wrapOnTerminal, writeError } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

const timeoutMs = 120_000

export async function joinCommand(params: JoinParams, options: CommandOptions): Promise<void> {
  const result = await callCluster<JoinCommand>(options, 'joinCommand', params, timeoutMs)
  printResult(options, result, result.command)
  const withDataDir = (text: string): string => addDataDirToCommands(text, options.dataDir)
  if (options.output !== 'json') for (const line of joinInstructions(result)) printInstruction(withDataDir(line))
  for (const warning of result.warnings) printWarning(withDataDir(warning))
}

/** An indented line is a command, which must stay whole. */
const printInstruction = (line: string): void =>
  writeError(`${line.startsWith(' ') ? line : wrapOnTerminal(line, process.stderr)}\n`)

const joinInstructions = ({ expires, tainted, kubeProxyImage, routes }: JoinCommand): readonly string[] => [
  '',
  `Run that as root on a machine with kubeadm, a kubelet and a container runtime. The token expires at ${expires}.`,
  ...(kubeProxyImage === undefined ? [] : [`The node will pull ${kubeProxyImage}.`]),
  'The node stays NotReady until it has a CNI configuration for its podCIDR:',
  '  kubectl get node NAME -o jsonpath={.spec.podCIDR}',
  ...commandSection('Routes on the node, as root:', routes.there),
  ...commandSection('Routes on this machine, as root:', routes.here),
  'To join this machine itself, run kubeadm before you add a `local` route.',
  'After the node joins, the other machines need a route to its pods: `kabuki node routes` prints them.',
  ...(tainted === 0
    ? []
    : [
        `kabuki's own ${tainted === 1 ? 'node has' : `${tainted} nodes have`} the taint ${standInLabel}=true:NoSchedule: existing pods stay, but new ones need a toleration.`,
        'To let all pods run there again:',
        `  kubectl taint nodes -l ${standInLabel} ${standInLabel}-`
      ])
]

const commandSection = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length === 0 ? [] : [title, ...lines.map(line => `  ${line}`)]
