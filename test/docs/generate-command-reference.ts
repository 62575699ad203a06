// Generates docs/reference/commands.md from commander's definition of `kabuki` and from the `--help` of envtest's two
// programs. A flag or argument that several commands share is described once.

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { type Argument, Command, type Option } from 'commander'

const introduction = `# Commands and flags

<!-- \`npm run docs\` generates this page. To change it, edit bin/ or test/docs/generate-command-reference.ts. -->

This page lists every \`kabuki\` command and flag, including the flags that \`--help\` hides. For example:

\`\`\`
kabuki up --detach --nodes 5
kabuki status -o json
\`\`\`

Write durations as \`500ms\`, \`30s\`, \`5m\` or \`1h30m\`. See also the [options of \`startCluster\`](start-cluster.md#options) and the [environment variables](annotations.md#environment-variables).`

/** Most commands have these flags, so the page describes them once. */
const commonFlags = ['--data-dir', '--output']

/** A command with fewer flags of its own lists them together with its arguments. */
const tableRowsMin = 6

/** The description of a flag or an argument, in Markdown. */
interface Row {
  readonly term: string
  readonly text: string
  readonly defaultText: string
  readonly heading?: string
}

/**
 * Flags of envtest's programs that `kabuki up` lacks or that mean something else there. Their `--help` only names them.
 */
const envtestFlags: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'kube-apiserver': {
    '--authorization-mode': 'the same as in `kabuki up`; default: AlwaysAllow',
    '--bind-address': 'the address to serve the API on; default: 127.0.0.1',
    '--cert-dir': 'the directory with `apiserver.crt` and `apiserver.key`; default: /var/run/kubernetes',
    '--clock': 'fail unless the test [follows the clock](clock.md#go-tests)',
    '--controllers':
      'the controllers to run: `all`, or names as in `kabuki up`; default: `KABUKI_CONTROLLERS`, or [four](envtest.md#what-runs)',
    '--disable-admission-plugins': 'comma-separated admission plugins to disable',
    '--enable-admission-plugins': 'admission plugins to enable; unsupported plugins are rejected',
    '--etcd-servers': 'required: the URL of the `etcd` stand-in below, or of a real etcd',
    '--insecure-port': 'must be 0: the API is served over TLS only',
    '--kubernetes-version': 'the [version](versions.md) to serve; default: `KABUKI_KUBERNETES_VERSION`, or 1.34',
    '--nodes': 'number of worker nodes, up to 100; default: `KABUKI_NODES`, or 0',
    '--plain': 'run no controllers and no nodes, as in envtest',
    '--secure-port': 'the API port, which must be free; default: 6443',
    '--service-account-issuer': 'the issuer of service account tokens; requires the signing key',
    '--service-account-key-file': 'accepted but ignored: tokens are checked against the signing key',
    '--service-account-signing-key-file': 'the key that signs service account tokens; requires the issuer',
    '--service-cluster-ip-range': 'the address range for Services; default: 10.0.0.0/24',
    '--tls-cert-file': 'the API’s serving certificate; default: `apiserver.crt` in `--cert-dir`',
    '--tls-private-key-file': 'the private key for `--tls-cert-file`; default: `apiserver.key` in `--cert-dir`'
  },
  etcd: {
    '--unsafe-no-fsync': 'do not wait for the disk; a real power loss can then damage the data',
    '--data-dir': 'where the kube-apiserver stand-in stores its data; default: default.etcd',
    '--listen-client-urls': 'serve `/health` and `/version` at the first of these URLs; default: http://127.0.0.1:2379'
  }
}

export async function commandsPage(): Promise<string> {
  const { commands } = await loadProgram()
  const leaves = commands.flatMap(leavesOf)
  const up = commands.find(command => command.name() === 'up') as Command
  const faultFlags = faultFlagsOf(leaves)
  const firstUses = new Map<string, Command>()
  const sections = [
    introduction,
    indexOf(commands),
    '`kabuki --version` prints the version, and `kabuki help COMMAND` prints a command’s help.',
    '## Common flags',
    flagTable(up.options.filter(isCommon).map(rowOf)),
    commonFlags.map(flag => exceptionsOf(flag, leaves)).join(' '),
    '## Flags of faults',
    'Every `kabuki chaos` command that injects a fault takes these flags, unless its section gives one another meaning.',
    flagTable(faultFlags),
    ...leaves.flatMap(command => sectionOf(command, faultFlags, firstUses)),
    ...Object.keys(envtestFlags).flatMap(name => envtestSection(name, up))
  ]
  return `${sections.join('\n\n')}\n`
}

/** The program runs as soon as it is imported, so this intercepts it just before it parses its arguments. */
export async function loadProgram(): Promise<Command> {
  const [{ parseAsync }, { argv }] = [Command.prototype, process]
  let caught: Command | undefined
  Command.prototype.parseAsync = async function () {
    caught = this
    return this
  }
  process.argv = ['node', 'kabuki', 'completion'] // This command needs the flags of all others.
  await import('../../bin/kabuki.js')
  Command.prototype.parseAsync = parseAsync
  process.argv = argv
  return caught as Command
}

/** Leaves out the commands that only kabuki itself runs, which have no description. */
function leavesOf(command: Command): Command[] {
  if (command.commands.length > 0) return command.commands.flatMap(leavesOf)
  return command.description() === '' ? [] : [command]
}

const nameOf = (command: Command): string =>
  command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`
const anchorOf = (command: Command): string => `#${nameOf(command).replaceAll(' ', '-')}`
const takes = (command: Command, flag: string): boolean => command.options.some(({ long }) => long === flag)
const isCommon = (option: Option): boolean => commonFlags.includes(option.long ?? '')
const isFault = (command: Command): boolean => takes(command, '--pick')

function exceptionsOf(flag: string, commands: readonly Command[]): string {
  const names = commands.filter(command => !takes(command, flag)).map(command => nameOf(command).replace('kabuki ', ''))
  return `Every command takes ${code(flag)}, except ${names.map(code).join(', ')}.`
}

/** Returns the flags that every fault has, as the first fault describes them. */
function faultFlagsOf(commands: readonly Command[]): Row[] {
  const faults = commands.filter(isFault)
  const shared = faults[0].options.filter(({ long }) => faults.every(fault => takes(fault, long ?? '')))
  return shared.filter(option => !isCommon(option)).map(rowOf)
}

/** Links to the plain commands in one line, and to those of each group in a line of their own. */
function indexOf(commands: readonly Command[]): string {
  const linksTo = (leaves: readonly Command[]): string =>
    leaves.map(leaf => `[${leaf.name()}](${anchorOf(leaf)})`).join(', ')
  const groups = commands.filter(command => command.commands.length > 0)
  const plain = commands.filter(command => !groups.includes(command))
  const groupLines = groups.map(group => `- ${code(group.name())}: ${linksTo(leavesOf(group))}`)
  return [`- ${linksTo(plain)}`, ...groupLines].join('\n')
}

/** `firstUses` has the command that first described each row, to which later commands refer. */
function sectionOf(command: Command, faultFlags: readonly Row[], firstUses: Map<string, Command>): string[] {
  const { options, registeredArguments } = command
  const usage = [nameOf(command), ...registeredArguments.map(termOf)].join(' ')
  const sentence = escapeMarkdown(command.description())
    .replace(/^./, first => first.toUpperCase())
    .replace(/[^.]$/, '$&.')
  const argumentRows = registeredArguments.map(argumentRowOf).filter(({ text }) => text !== '')
  const flagRows = options.filter(option => !isCommon(option)).map(rowOf)
  const faultKeys = isFault(command) ? faultFlags.map(keyOf) : []
  const rows = [...argumentRows, ...flagRows].filter(row => !faultKeys.includes(keyOf(row)))

  const repeated = rows.filter(row => firstUses.has(keyOf(row)))
  const own = rows.filter(row => !repeated.includes(row))
  for (const row of own) firstUses.set(keyOf(row), command)
  const references = [...Map.groupBy(repeated, row => firstUses.get(keyOf(row)) as Command)].map(
    ([first, same]) =>
      `- ${same.map(({ term }) => term).join(', ')}: as in [${nameOf(first).replace('kabuki ', '')}](${anchorOf(first)})`
  )

  const ownFlags = own.filter(row => flagRows.includes(row))
  const tabulated = ownFlags.length < tableRowsMin ? [] : ownFlags
  const items = [...own.filter(row => !tabulated.includes(row)).map(itemOf), ...references]
  return [
    `## ${nameOf(command)}`,
    ...(registeredArguments.length === 0 ? [] : [`\`\`\`\n${usage}\n\`\`\``]),
    sentence,
    ...(items.length === 0 ? [] : [items.join('\n')]),
    ...[...Map.groupBy(tabulated, ({ heading }) => heading)].flatMap(([heading, group]) => [
      ...(heading === undefined ? [] : [`### ${heading.replace(/:$/, '')}`]),
      flagTable(group)
    ])
  ]
}

function termOf(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`
  return argument.required ? `<${name}>` : `[${name}]`
}

const describe = ({ description, argChoices }: Argument | Option): string =>
  [escapeMarkdown(description), argChoices?.map(code).join(', ')].filter(Boolean).join(': ')

const argumentRowOf = (argument: Argument): Row => ({
  term: code(termOf(argument)),
  text: describe(argument),
  defaultText: ''
})

function rowOf(option: Option): Row {
  const [description = '', documentedDefault] = option.description.split('; default: ')
  const defaultValue = option.defaultValueDescription ?? (option.required ? option.defaultValue : undefined)
  return {
    term: code(option.flags),
    text: describe({ ...option, description }) + rangeOf(option),
    defaultText: defaultValue === undefined ? escapeMarkdown(documentedDefault ?? '') : code(defaultValue),
    heading: option.helpGroupHeading
  }
}

const keyOf = ({ term, text, defaultText }: Row): string => JSON.stringify([term, text, defaultText])

const itemOf = ({ term, text, defaultText }: Row): string =>
  defaultText === '' ? `- ${term}: ${text}` : `- ${term}: ${text}; default: ${defaultText}`

/** Flags with the same description and default share a row, as those of the two audit backends do. */
function flagTable(rows: readonly Row[]): string {
  const groups = Map.groupBy(rows, row => keyOf({ ...row, term: '' })).values()
  const cells = [...groups].map(same => [same.map(({ term }) => term).join(', '), same[0].text, same[0].defaultText])
  return table(['flag', 'what it does', 'default'], cells)
}

/** A number's parser states its range when it rejects a value. */
function rangeOf({ flags, parseArg }: Option): string {
  try {
    if (flags.endsWith('<n>')) parseArg?.('', undefined)
    return ''
  } catch (error) {
    return ` (${(error as Error).message.replace('a whole number from ', '')})`
  }
}

function envtestSection(name: string, up: Command): string[] {
  const file = fileURLToPath(new URL(`../../bundle/envtest-${name.replace('kube-', '')}.cjs`, import.meta.url))
  const help = execFileSync(process.execPath, [file, '--help'], { encoding: 'utf8', env: {} })
  const listed = [...help.matchAll(/^ +(--\S+)(.*)$/gm)].filter(([, flag]) => flag !== '--help')
  const [working, ignored] = [false, true].map(isIgnored =>
    listed.filter(([, , note]) => (note !== '') === isIgnored).map(([, flag]) => flag)
  )
  const own = envtestFlags[name]
  const likeUp = working.filter(flag => own[flag] === undefined)
  const mismatched = [
    ...Object.keys(own).filter(flag => !working.includes(flag)),
    ...likeUp.filter(flag => !up.options.some(({ long }) => long === flag))
  ]
  if (mismatched.length > 0)
    throw new Error(
      `${name} and envtestFlags in test/docs/generate-command-reference.ts disagree about ${mismatched.join(', ')}`
    )
  return [
    `## ${name} for envtest`,
    `[envtest](envtest.md) starts this program. It rejects any flag that is not listed here, except \`--help\`.`,
    table(
      ['flag', 'what it does', 'default'],
      Object.entries(own).map(([flag, text]) => [code(flag), ...`${text}; default: `.split('; default: ', 2)])
    ),
    ...(likeUp.length === 0 ? [] : [`**The same as in [\`kabuki up\`](#kabuki-up):** ${likeUp.map(code).join(', ')}.`]),
    `**Accepted but ignored:** ${ignored.map(code).join(', ')}.`
  ]
}

const code = (text: unknown): string => `\`${text}\``

/** Escapes Markdown characters outside code spans, because help is plain text. */
const escapeMarkdown = (text: string): string =>
  text.replace(/`[^`]*`|[*<$_]/g, found => (found.length > 1 ? found : `\\${found}`))

const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows]
    .map(cells => `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n')
