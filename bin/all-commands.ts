// Defines and runs the subcommands. Each one's code is loaded on demand, because loading all of it would slow every
// command down.

import { Argument, Option } from 'commander'
import {
  advanceMsMax,
  collect,
  dataDirOption,
  durationParser,
  integerParser,
  isInvoked,
  kubernetesVersionOption,
  outputOption,
  parseFilePath,
  parseTimeScale
} from './arguments.js'
import { define as defineStore } from './commands/store/command-options.js'
import { listNestedCommand } from './format/help.js'
import { withNpxPrefix } from './npx-prefix.js'
import { createProgram, runProgram } from './program.js'

const program = createProgram().addHelpText(
  'after',
  withNpxPrefix(`
First steps:
  kabuki demo                watch a cluster break and heal
  kabuki up                  start a cluster that keeps running
  kabuki kubectl get nodes   use it from another terminal
  kabuki dashboard           watch it in your browser`)
)

program
  .command('down')
  .description('stop the cluster')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async options => (await import('./commands/down.js')).down(options))

program
  .command('status')
  .description('show leaders, problems and what runs where')
  .addOption(new Option('--all', 'show every thread and actor, with statistics').conflicts('watch'))
  .option('--watch', 'keep the status up to date and report changes')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async options => (await import('./commands/status/status.js')).status(options))

program
  .command('dashboard')
  .description('open the dashboard; anyone with its URL controls the cluster')
  .option('--no-open', 'print the URL without opening a browser')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async options => (await import('./commands/dashboard.js')).dashboard(options))

program
  .command('scrape-config')
  .description('print a Prometheus configuration for a cluster that was started with --metrics-port')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async options => (await import('./commands/scrape-config.js')).printScrapeConfig(options))

program
  .command('kubectl')
  .description('run your kubectl against the cluster; put --data-dir before kubectl’s arguments')
  .addOption(dataDirOption())
  .argument('[arguments...]', 'passed to kubectl unchanged')
  .allowUnknownOption()
  .passThroughOptions()
  .helpOption(false)
  .action(async (args, options) => (await import('./commands/kubectl.js')).kubectl(args, options))

const node = program.command('node').description('add or remove nodes, or join real machines')
if (isInvoked('node')) (await import('./commands/node/command-options.js')).define(node)

const image = program.command('image').description('add, load, list and remove container images')
if (isInvoked('image')) (await import('./commands/image/command-options.js')).define(image)

const controller = program.command('controller').description('add your own controller to the cluster, or remove it')
if (isInvoked('controller')) (await import('./commands/controller/command-options.js')).define(controller)

defineStore(program.command('store').description('manage the store’s members, and back it up or restore it'))

const member = program.command('member').description('manage kabuki processes that share one cluster on a real etcd')
if (isInvoked('member')) (await import('./commands/member/command-options.js')).define(member)

program.commandsGroup('Break it:')
const chaos = program.command('chaos').description('inject and heal faults in components, machines, links or pods')
if (isInvoked('chaos')) await (await import('./commands/chaos/command-options.js')).define(chaos)

const study = program.command('study').description('repeat, vary and compare experiments, and measure them')
if (isInvoked('study')) (await import('./commands/study/command-options.js')).define(study)

const clockCommand = program.command('clock').description('advance the cluster’s clock or change its speed')
clockCommand
  .command('advance')
  .argument('<duration>', 'such as 5m or 13d; a busy or broken cluster takes longer', durationParser(advanceMsMax))
  .description('advance the cluster’s clock instead of waiting')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async (advanceMs, options) => (await import('./commands/clock.js')).advanceClock(advanceMs, options))
clockCommand
  .command('scale')
  .argument('<factor>', 'above 0 and up to 60; 1 is real time', parseTimeScale)
  .description('make the cluster’s clock run faster or slower')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async (factor, options) => (await import('./commands/clock.js')).scaleClock({ scale: factor }, options))
clockCommand
  .command('go-flag')
  .description(
    'print the flag that makes a Go program or test follow the cluster’s clock: go build "$(npx --no-install kabuki clock go-flag)"'
  )
  .action(async () => (await import('./commands/print-go-flag-for-clock.js')).printGoFlag())

program
  .command('trace')
  .description('save a cluster’s recent history for the playground')
  .command('save')
  .description('write the last few minutes of a running cluster to a file for `kabuki playground`')
  .argument('<file>', 'the file to write; a .gz file is compressed', parseFilePath)
  .option('--for <duration>', 'keep recording for this long before saving, up to 10m', durationParser(10 * 60_000))
  .addOption(
    new Option('--format <format>', 'otlp writes the chains of causes as OpenTelemetry traces, in JSON')
      .choices(['kabuki', 'otlp'])
      .default('kabuki')
  )
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async (file, options) => (await import('./commands/trace.js')).saveTrace(file, options))

program.commandsGroup('Test your software:')
const explore = program.command('explore').description('find bugs in an unmodified operator with API faults')
if (isInvoked('explore')) (await import('./commands/explore/command-options.js')).define(explore)
listNestedCommand(program, 'chaos run <manifests>', 'find the faults that make your application fail', explore)

program
  .command('envtest')
  .description(
    'provide a control plane for envtest suites: KUBEBUILDER_ASSETS=$(npx --no-install kabuki envtest) go test ./...'
  )
  .addOption(kubernetesVersionOption())
  .option('--plain', 'like the real envtest, run no garbage collection, namespace deletion or other controllers')
  .option('--clock', 'fail at startup unless the test was built with the flag from `kabuki clock go-flag`')
  .option(
    '--tar <file>',
    'write an archive for `setup-envtest sideload` instead; - writes to standard output',
    parseFilePath
  )
  .action(async options => (await import('./commands/envtest.js')).envtest(options))

const sim = program
  .command('sim')
  .description('check workloads or your own actors in a deterministic simulation with faults')
if (isInvoked('sim')) (await import('./commands/sim/command-options.js')).define(sim)

program
  .command('run')
  .description('run and check your own actors on real threads')
  .argument('<file>', 'a TypeScript or JavaScript file that exports a kabuki/actors system', parseFilePath)
  .option(
    '--for <duration>',
    'how long to run before all faults are healed; default: the system’s forMs',
    durationParser(10 * 60_000, 1)
  )
  .option(
    '--faults <names>',
    'all (chosen by the seed), none, or comma-separated `kabuki chaos` faults such as kill,cut; default: none, or all with --seed'
  )
  .option('--seed <n>', 'seed for choosing the faults, as in `kabuki sim`; default: 1', integerParser(0, 2 ** 32 - 1))
  .option('--show-changes', 'print the facts that an actor shows whenever they change')
  .option('--trace <file>', 'write a trace for `kabuki playground`; a .gz file is compressed', parseFilePath)
  .addOption(outputOption())
  .action(async (file, options) => (await import('./commands/run.js')).run(file, options))

program
  .command('check')
  .description('check a recorded history; exit codes: 0 passed, 1 violated, 2 no verdict')
  .argument('<file>', 'a history in JSON Lines (docs/reference/checking.md); - reads standard input', parseFilePath)
  .option('--html <file>', 'write an HTML page that shows the history and its violations', parseFilePath)
  .option(
    '--trace <file>',
    'write the history as a trace for `kabuki playground`; a .gz file is compressed',
    parseFilePath
  )
  .addOption(outputOption())
  .action(async (file, options) => (await import('./commands/check.js')).check(file, options))

program.commandsGroup('Learn:')
program
  .command('why')
  .description('explain an object’s last important change, and what it is waiting for')
  .argument(
    '[object...]',
    'KIND/NAME, such as pod/web-0; or a target of chaos, such as worker-1, store or worker-2/kube-proxy'
  )
  .option('-n, --namespace <name>', 'the object’s namespace; default: default')
  .option('--at <time>', 'explain an earlier moment: 12:00:05 in UTC, a timestamp, or 5m for five minutes ago')
  .option('--effects', 'show what followed from that change, or from the fault with this ID; alone, it lists the IDs')
  .option('--all', 'list all important changes instead of explaining the last one; with --effects, leave nothing out')
  .option('--trace <file>', 'answer from a saved trace instead of the running cluster', parseFilePath)
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async (words, options, command) => {
    if (words.length === 0 && options.effects !== true) command.error("error: missing required argument 'object'")
    await (await import('./commands/why.js')).why(words, options)
  })

program
  .command('demo')
  .description('take a short tour with a temporary cluster')
  .action(async () => (await import('./commands/demo.js')).demo())

program
  .command('playground')
  .description('simulate a cluster or your own actors in a browser, with slow motion and rewind')
  .argument(
    '[shown]',
    'a link to a run (the part from # is enough), a trace file, an experiment or study, or a .ts or .js file with a kabuki/actors system',
    parseFilePath
  )
  .argument('[link]', 'after the file of a system or an experiment: a link to one of its runs')
  .option('--seed <n>', 'the seed to run', integerParser(0, 2 ** 32 - 1))
  .option('--variant <n>', 'the variant of a study to run, as printed by `kabuki study`', integerParser(1, 100))
  .option('--without <step>', 'a step of the experiment to leave out; can be repeated', collect)
  .option(
    '--out <directory>',
    'write the playground to this directory as a static site instead of serving it',
    parseFilePath
  )
  .option(
    '--port <port>',
    'the local port to serve on; if it is taken, the next free port is used',
    integerParser(1, 65535),
    7500
  )
  .option('--no-open', 'print the URL without opening a browser')
  .addOption(outputOption())
  .action(async (source, link, options) =>
    (await import('./commands/playground/playground.js')).playground(source, link, options)
  )

program
  .command('route')
  .description('explain how connections to a service are routed')
  .argument('<service>', 'a name or address with an optional port, such as web, web.shop, 127.9.0.10 or web:80')
  .addOption(dataDirOption())
  .addOption(outputOption())
  .action(async (target, options) => (await import('./commands/route.js')).route(target, options))

program
  .command('completion')
  .description('print a completion script for your shell: eval "$(kabuki completion bash)"')
  .addArgument(new Argument('<shell>', 'your shell').choices(['bash', 'zsh', 'fish', 'powershell']))
  .action(async shell => (await import('./commands/completion/completion.js')).printCompletion(shell, program))

program.helpCommand('help [command]', 'show the help for a command')

await runProgram(program)
