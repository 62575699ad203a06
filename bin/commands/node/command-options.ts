// Defines the subcommands of `kabuki node`.

import { type Command, InvalidArgumentError } from 'commander'
import type { MachineRoutes, NodeChanged, NodeOptions } from '../../../lib/hosts/threads/index.js'
import { isKabukiNodeName } from '../../../lib/kubernetes/names/index.js'
import { type PoolState, parseTaint } from '../../../lib/kubernetes/topology/index.js'
import { dataDirOption, durationOption, durationParser, outputOption, timerMsMax } from '../../arguments.js'
import type { CommandOptions } from '../control-client.js'
import type { DrainOptions } from './drain.js'

type Labels = NonNullable<NodeOptions['labels']>
type Taints = NonNullable<NodeOptions['taints']>

const timeoutMs = 120_000
const ttlMsDefault = 24 * 3_600_000 // This is also kubeadm's default.
const ttlMsMin = 1_000
const drainMsDefault = 5 * 60_000

export function define(node: Command): void {
  node
    .command('add')
    .description('start another node and wait until it is ready; it survives cluster restarts')
    .argument('[name]', 'default: the pool’s name and the number after the highest in use')
    .option('--pool <name>', 'the pool whose nodes it is like; default: worker')
    .option('--label <key=value>', 'add a label; repeatable or comma-separated', parseLabels)
    .option(
      '--taint <key=value:effect>',
      'add a taint, in the syntax of `kubectl taint`; repeatable or comma-separated',
      parseTaints
    )
    .option('--zone <name>', 'the node’s zone; default: the one with the fewest nodes of its pool')
    .option('--cpu <amount>', 'the CPU capacity that the node reports; default: 8')
    .option('--memory <amount>', 'the memory capacity that the node reports; default: 16Gi')
    .option('--pods <n>', 'maximum number of pods on the node; default: 110')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action((name, { pool, label, taint, zone, cpu, memory, pods, ...options }) =>
      requestChange(
        'addNode',
        { name, pool, labels: label, taints: taint, zone, capacity: { cpu, memory, pods } },
        options
      )
    )
  node
    .command('join-command')
    .description(
      'print the `kubeadm join` command that adds a real machine as a node; requires `up --advertise-address`'
    )
    .addOption(
      durationOption('--ttl <duration>', 'how long the join token is valid', ttlMsDefault).argParser(
        durationParser(timerMsMax, ttlMsMin)
      )
    )
    .option(
      '--image-repository <name>',
      'the registry for kube-proxy; default: the last one used, or registry.k8s.io',
      parseRepository
    )
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async ({ ttl, imageRepository, ...options }) =>
      (await import('./join-command.js')).joinCommand({ ttlMs: ttl, imageRepository }, options)
    )
  node
    .command('remove')
    .description(
      'permanently remove a kabuki node and delete its pods at once, or drain a real node and delete its Node object'
    )
    .argument('<name>', 'the node’s name, such as worker-2')
    .addOption(durationOption('--timeout <duration>', 'how long to wait for a real node to drain', drainMsDefault))
    .option(
      '--force',
      'on a real node, also evict pods without a controller, and delete pods that remain after --timeout'
    )
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(remove)
  node
    .command('routes')
    .description('print the routes that each machine needs so that pods on all machines can reach each other')
    .argument('[machine]', 'a machine’s name or address; prints only its commands, ready to pipe into a shell')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(printRoutes)
}

async function printRoutes(machine: string | undefined, options: CommandOptions): Promise<void> {
  const { callCluster, printResult } = await import('../control-client.js')
  const { machines, lines } = await callCluster<MachineRoutes>(options, 'routes', { machine })
  printResult(options, { machines }, lines.length === 0 ? '# no routes are needed yet' : lines.join('\n'))
}

async function remove(name: string, options: DrainOptions, command: Command): Promise<void> {
  if (!(await isBuiltInNode(name, options))) return (await import('./drain.js')).drain(name, options)
  const unused = ['timeout', 'force'].find(option => command.getOptionValueSource(option) === 'cli')
  if (unused !== undefined)
    throw new Error(
      `--${unused} only applies to real nodes: a kabuki node is removed at once, so run \`kubectl drain\` first to drain it`
    )
  return requestChange('removeNode', { name }, options)
}

async function isBuiltInNode(name: string, options: CommandOptions): Promise<boolean> {
  if (isKabukiNodeName(name)) return true
  const { callCluster } = await import('../control-client.js')
  const pools = await callCluster<PoolState[]>(options, 'pools', {})
  return pools.some(({ nodes }) => nodes.some(node => node.name === name))
}

async function requestChange(method: string, params: object, options: CommandOptions): Promise<void> {
  const { callCluster, printResult } = await import('../control-client.js')
  const changed = await callCluster<NodeChanged>(options, method, params, timeoutMs)
  printResult(options, changed, changed.done)
}

function parseRepository(text: string): string {
  if (!/^[a-z0-9][a-z0-9.-]*(:\d+)?(\/[a-z0-9][a-z0-9._-]*)*$/.test(text))
    throw new InvalidArgumentError('a registry with an optional path, such as registry.example.com:5000/kubernetes')
  return text
}

function parseLabels(text: string, previous: Labels = {}): Labels {
  const pairs = text.split(',').map(item => item.split('='))
  if (pairs.some(pair => pair.length !== 2)) throw new InvalidArgumentError('key=value, such as disk=ssd')
  return { ...previous, ...Object.fromEntries(pairs) }
}

function parseTaints(text: string, previous: Taints = []): Taints {
  const parsed = text.split(',').map(item => {
    const taint = parseTaint(item)
    if (taint === undefined) throw new InvalidArgumentError('key[=value]:effect, such as gpu=true:NoSchedule')
    return taint
  })
  return [...previous, ...parsed]
}
