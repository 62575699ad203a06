// The commands of `kabuki node`, with their arguments and options.

import { type Command, InvalidArgumentError } from 'commander'
import type { NodeChanged, NodeOptions, Routes } from '../../../lib/cluster/index.js'
import { isOwnNodeName } from '../../../lib/kubernetes/names/index.js'
import { dataDir, duration, length, output, timerMsMax } from '../../arguments.js'
import type { CommandOptions } from '../call.js'
import type { DrainOptions } from './drain.js'

type Labels = NonNullable<NodeOptions['labels']>
type Taints = NonNullable<NodeOptions['taints']>

const timeoutMs = 120_000
const ttlMsDefault = 24 * 3_600_000 // As kubeadm's.
const ttlMsMin = 1_000
const drainMsDefault = 5 * 60_000

export function define(node: Command): void {
  node
    .command('add')
    .description('start another node, and wait until it is ready; it stays when the cluster restarts')
    .argument('[name]', 'worker-N, on member 2 m2-worker-N; default: the one after the highest')
    .option('--label <key=value>', 'a label; repeat it, or put commas between', labels)
    .option('--taint <key=value:effect>', 'a taint, as `kubectl taint` takes it; repeat it, or put commas between', taints)
    .option('--zone <name>', 'its zone; default: the next of `up --zones`')
    .option('--cpu <amount>', 'how many processors it claims to have; default: 8')
    .option('--memory <amount>', 'how much memory it claims to have; default: 16Gi')
    .option('--pods <n>', 'how many pods fit on it; default: 110')
    .addOption(dataDir())
    .addOption(output())
    .action((name, { label, taint, zone, cpu, memory, pods, ...options }) =>
      change('addNode', { name, labels: label, taints: taint, zone, capacity: { cpu, memory, pods } }, options)
    )
  node
    .command('join-command')
    .description('print the `kubeadm join` line by which a real machine becomes a node; it needs `up --advertise-address`')
    .addOption(length('--ttl <duration>', 'for how long its token is good', ttlMsDefault).argParser(duration(timerMsMax, ttlMsMin)))
    .option('--image-repository <name>', 'where nodes pull kube-proxy; default: as the last time, or registry.k8s.io', repository)
    .addOption(dataDir())
    .addOption(output())
    .action(async ({ ttl, imageRepository, ...options }) =>
      (await import('./join-command.js')).joinCommand({ ttlMs: ttl, imageRepository }, options)
    )
  node
    .command('remove')
    .description('end one of kabuki’s nodes for good, and delete its pods at once; or drain a real node, and delete its Node')
    .argument('<name>', 'a node: worker-2')
    .addOption(length('--timeout <duration>', 'of a real node: for how long it is drained', drainMsDefault))
    .option('--force', 'of a real node: evict pods without a controller too, and delete what is left after --timeout')
    .addOption(dataDir())
    .addOption(output())
    .action(remove)
  node
    .command('routes')
    .description('print the routes that each machine needs, so that the pods of all of them reach each other')
    .argument('[machine]', 'a name or an address: only its commands, to be piped into a shell')
    .addOption(dataDir())
    .addOption(output())
    .action(printRoutes)
}

async function printRoutes(machine: string | undefined, options: CommandOptions): Promise<void> {
  const { call, print } = await import('../call.js')
  const { machines, lines } = await call<Routes>(options, 'routes', { machine })
  print(options, { machines }, lines.length === 0 ? '# no routes are needed yet' : lines.join('\n'))
}

async function remove(name: string, options: DrainOptions, command: Command): Promise<void> {
  if (!isOwnNodeName(name)) return (await import('./drain.js')).drain(name, options)
  const unused = ['timeout', 'force'].find(option => command.getOptionValueSource(option) === 'cli')
  if (unused !== undefined)
    throw new Error(`--${unused} is for real nodes: one of kabuki’s is removed at once, unless \`kubectl drain\` comes first`)
  return change('removeNode', { name }, options)
}

async function change(method: string, params: object, options: CommandOptions): Promise<void> {
  const { call, print } = await import('../call.js')
  const changed = await call<NodeChanged>(options, method, params, timeoutMs)
  print(options, changed, changed.done)
}

function repository(text: string): string {
  if (!/^[a-z0-9][a-z0-9.-]*(:\d+)?(\/[a-z0-9][a-z0-9._-]*)*$/.test(text))
    throw new InvalidArgumentError('a registry and perhaps a path: registry.example.com:5000/kubernetes')
  return text
}

function labels(text: string, before: Labels = {}): Labels {
  const pairs = text.split(',').map(item => item.split('='))
  if (pairs.some(pair => pair.length !== 2)) throw new InvalidArgumentError('a key and a value: disk=ssd')
  return { ...before, ...Object.fromEntries(pairs) }
}

function taints(text: string, before: Taints = []): Taints {
  const read = text.split(',').map(item => {
    const [, key, value, effect] = /^([^=:]+)(?:=([^=:]*))?:([^=:]+)$/.exec(item) ?? []
    if (key === undefined || effect === undefined)
      throw new InvalidArgumentError('a key, perhaps a value, and an effect: gpu=true:NoSchedule')
    return { key, ...(value && { value }), effect }
  })
  return [...before, ...read]
}
