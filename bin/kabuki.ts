#!/usr/bin/env node
// kabuki: the command. What a command does is loaded when it is called: all of it takes longer than any command needs.

import { readFileSync } from 'node:fs'
import { Command, Option } from 'commander'
import { refuseWindows } from '../lib/cluster/index.js'
import { advanceMsMax, count, dataDir, duration, filePath, kubernetesVersion, output, scale } from './arguments.js'
import { define as defineStore } from './commands/store/definition.js'
import { define as defineUp } from './commands/up/definition.js'
import { helpLayout, pointToHelp } from './format/help.js'
import { fail, forgiveReaders, usageFault, writeError } from './output.js'

const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as { version: string }

/** Also in `kabuki help sim`. */
const isCalled = (command: string): boolean => process.argv.includes(command)

const program = new Command('kabuki')
  .description('A whole Kubernetes, played by actors: start it, drive it with kubectl, break any part of it on purpose.')
  .version(version)
  .configureOutput({ outputError: text => writeError(usageFault(text)) })
  .enablePositionalOptions()
  .configureHelp(helpLayout)
  .addHelpText(
    'after',
    `
First steps:
  kabuki demo                start a cluster, use it, break it, watch it heal
  kabuki up                  start one that stays; it says how to reach it
  kabuki kubectl get nodes   in another terminal
  kabuki dashboard           see it happen, in your browser`
  )

defineUp(program.command('up').description('start a cluster and keep it running; Ctrl-C stops it'))

program
  .command('down')
  .description('stop the cluster')
  .addOption(dataDir())
  .addOption(output())
  .action(async options => (await import('./commands/down.js')).down(options))

program
  .command('status')
  .description('show who leads, what is wrong, what runs where')
  .addOption(new Option('--all', 'every thread and actor, with its figures').conflicts('watch'))
  .option('--watch', 'go on showing it, and say what happens')
  .addOption(dataDir())
  .addOption(output())
  .action(async options => (await import('./commands/status/status.js')).status(options))

program
  .command('dashboard')
  .description('open the page that shows the cluster as it runs; whoever has its address may do anything to it')
  .option('--no-open', 'only say where it is')
  .addOption(dataDir())
  .addOption(output())
  .action(async options => (await import('./commands/dashboard.js')).dashboard(options))

program
  .command('trace')
  .description('what happened in a running cluster, as a file for its page')
  .command('save')
  .description('write the last minutes of a running cluster to a file that its page opens')
  .argument('<file>', 'where it goes; compressed if it ends with .gz', filePath)
  .option('--for <duration>', 'record for that long first, up to 10m', duration(10 * 60_000))
  .addOption(dataDir())
  .addOption(output())
  .action(async (file, options) => (await import('./commands/trace.js')).saveTrace(file, options))

defineStore(program.command('store').description('the store of a cluster: its members, backups, and new clusters from backups'))

const node = program.command('node').description('add nodes to a running cluster, let real machines join it, or remove them')
if (isCalled('node')) (await import('./commands/node/definition.js')).define(node)

const member = program
  .command('member')
  .description('several kabukis on one real etcd as one cluster: hand over its keys, list and remove them')
if (isCalled('member')) (await import('./commands/member/definition.js')).define(member)

const image = program.command('image').description('the images that pods can run: load, list and remove them')
if (isCalled('image')) (await import('./commands/image/definition.js')).define(image)

const controller = program.command('controller').description('let a controller that you wrote join a running cluster, or remove it')
if (isCalled('controller')) (await import('./commands/controller/definition.js')).define(controller)

program
  .command('demo')
  .description('start a temporary cluster and show what it does, step by step')
  .action(async () => (await import('./commands/demo.js')).demo())

program
  .command('kubectl')
  .description('the kubectl on PATH, pointed at the cluster; put --data-dir before kubectl’s own arguments')
  .addOption(dataDir())
  .argument('[arguments...]', 'passed on as they are')
  .allowUnknownOption()
  .passThroughOptions()
  .helpOption(false)
  .action(async (args, options) => (await import('./commands/kubectl.js')).kubectl(args, options))

const chaos = program.command('chaos').description('break actors, machines, links or pods by name or by role, and heal them')
if (isCalled('chaos')) await (await import('./commands/chaos/definition.js')).define(chaos)

const explore = program.command('explore').description('find the bugs of an operator, unchanged, by faults in the API')
if (isCalled('explore')) (await import('./commands/explore/definition.js')).define(explore)

const sim = program.command('sim').description('run workloads in the simulator, with faults drawn from a seed, and check what they promise')
if (isCalled('sim')) (await import('./commands/sim/definition.js')).define(sim)

program
  .command('run')
  .description('run your own actors on real threads, and judge them as `kabuki sim` does')
  .argument('<file>', 'TypeScript or JavaScript that exports a system of kabuki/actors', filePath)
  .option('--for <duration>', 'how long it runs before everything is healed; default: the system’s forMs', duration(10 * 60_000, 1))
  .option(
    '--faults <names>',
    'all: what the seed draws; none; or faults of `kabuki chaos`, such as kill,cut; default: none, and all with --seed'
  )
  .option('--seed <n>', 'draws the faults, as in `kabuki sim`; default: 1', count(0, 2 ** 32 - 1))
  .option('--trace <file>', 'write what happens to that file, for the page to open; .gz: compressed', filePath)
  .addOption(output())
  .action(async (file, options) => (await import('./commands/run.js')).run(file, options))

program
  .command('playground')
  .description('a whole cluster, or your own actors, in a browser tab, under virtual time: slow motion, back and forth, from a seed')
  .argument(
    '[shown]',
    'a link to a run, of which what begins with # is enough; a trace that `trace save` or `--trace` wrote; or a .ts or .js file that exports a system of kabuki/actors',
    filePath
  )
  .argument('[link]', 'after such a file: a link to one of its runs, as `kabuki sim` prints it')
  .option('--seed <n>', 'the seed of the run', count(0, 2 ** 32 - 1))
  .option('--out <directory>', 'write it as a folder for any web server instead', filePath)
  .option('--port <port>', 'where it is served, to this machine alone; the next free one if it is taken', count(1, 65535), 7500)
  .option('--no-open', 'only say where it is')
  .addOption(output())
  .action(async (shown, link, options) => (await import('./commands/playground/playground.js')).playground(shown, link, options))

program
  .command('envtest')
  .description('the control plane for tests of operators: KUBEBUILDER_ASSETS=$(npx kabuki envtest) go test ./...')
  .addOption(kubernetesVersion())
  .option('--plain', 'only what envtest has: no garbage collector, no deletion of namespaces, no other controller')
  .option('--tar <file>', 'write it for `setup-envtest sideload` instead; -: to standard output', filePath)
  .action(async options => (await import('./commands/envtest.js')).envtest(options))

program
  .command('check')
  .description(
    'judge a recorded history; exits with 0: passed, 1: a promise is broken, 2: the history cannot be read, 3: undecided within the bound'
  )
  .argument('<file>', 'JSON lines, as docs/reference/checking.md has them; -: from standard input', filePath)
  .option('--html <file>', 'write a page that shows the history, and what is wrong with it', filePath)
  .option('--trace <file>', 'write the same for the page that shows clusters; .gz: compressed', filePath)
  .addOption(output())
  .action(async (file, options) => (await import('./commands/check.js')).check(file, options))

program
  .command('route')
  .description('explain where connections to a service go, and where the last ones went')
  .argument('<service>', 'as web, web.shop or 127.9.0.10, with a port or not: web:80')
  .addOption(dataDir())
  .addOption(output())
  .action(async (target, options) => (await import('./commands/route.js')).route(target, options))

const time = program.command('clock').description('move or scale the cluster’s time')
time
  .command('advance')
  .argument('<duration>', 'such as 5m or 13d; beyond 1h in coarser steps', duration(advanceMsMax))
  .description('move cluster time on; everything that falls due runs on the way')
  .addOption(dataDir())
  .addOption(output())
  .action(async (advanceMs, options) => (await import('./commands/clock.js')).advanceClock(advanceMs, options))
time
  .command('scale')
  .argument('<factor>', 'from above 0 to 60; 1 is real time', scale)
  .description('let cluster time run faster or slower')
  .addOption(dataDir())
  .addOption(output())
  .action(async (factor, options) => (await import('./commands/clock.js')).clock({ scale: factor }, options))

const needNoCluster = ['sim', 'check', 'playground', 'run']
program.hook('preSubcommand', (_, command) => {
  if (!needNoCluster.includes(command.name())) refuseWindows(process.platform)
})

pointToHelp(program)
forgiveReaders()
try {
  await program.parseAsync()
} catch (error) {
  process.exitCode ||= 1
  // What a command that failed has left open holds nobody up.
  fail(error, () => process.exit())
}
