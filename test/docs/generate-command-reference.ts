// Generates docs/reference/commands.md from commander's definition of `kabuki` and from the `--help` of envtest's two
// programs.

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { type Argument, Command, type Option } from 'commander'

const introduction = `# Commands and flags

<!-- \`npm run docs\` generates this page. To change it, edit bin/ or test/docs/generate-command-reference.ts. -->

This page lists every \`kabuki\` command and flag, including the flags that \`--help\` hides. If kabuki is installed in a project, run it as \`npx --no-install kabuki\`. For example:

\`\`\`
kabuki up --detach --nodes 5   # start a cluster in the background
kabuki status -o json          # print its state as JSON
kabuki down                    # stop it
\`\`\`

Write durations as \`500ms\`, \`30s\`, \`5m\` or \`1h30m\`. See also the [options of \`startCluster\`](start-cluster.md#options) and the [environment variables](annotations.md#environment-variables).`

/** Most commands have these flags, so the page describes them once. */
const commonFlags = ['--data-dir', '--output']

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
  const up = commands.find(command => command.name() === 'up') as Command
  const sections = [
    introduction,
    table(['command', 'what it does'], commands.map(indexRowOf)),
    '`kabuki --version` prints the version, and `kabuki help COMMAND` prints a command’s help. The last two sections describe the programs that `kabuki envtest` provides.',
    '## Common flags',
    flagTable(up.options.filter(isShared)),
    ...commands.flatMap(leavesOf).flatMap(sectionOf),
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

const leavesOf = (command: Command): Command[] =>
  command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf)
const nameOf = (command: Command): string =>
  command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`
const isShared = (option: Option): boolean => commonFlags.includes(option.long ?? '')

function indexRowOf(command: Command): string[] {
  const links = leavesOf(command).map(leaf => `[${leaf.name()}](#${nameOf(leaf).replaceAll(' ', '-')})`)
  return [
    `${command.commands.length === 0 ? '' : `${command.name()} `}${links.join(', ')}`,
    escapeMarkdown(command.description())
  ]
}

function sectionOf(command: Command): string[] {
  const { options, registeredArguments } = command
  const usage = [nameOf(command), ...(options.length > 0 ? ['[flags]'] : []), ...registeredArguments.map(termOf)].join(
    ' '
  )
  const own = options.filter(option => !isShared(option))
  const headings = [...new Set(own.map(option => option.helpGroupHeading))]
  const common = options.filter(isShared).map(option => code(option.long))
  const described = registeredArguments.filter(
    argument => argument.description !== '' || argument.argChoices !== undefined
  )
  const sentence = escapeMarkdown(command.description())
    .replace(/^./, first => first.toUpperCase())
    .replace(/[^.]$/, '$&.')
  return [
    `## ${nameOf(command)}`,
    `\`\`\`\n${usage}\n\`\`\``,
    common.length === 0 ? sentence : `${sentence}\n\n[Common flags](#common-flags): ${common.join(', ')}.`,
    ...(described.length === 0
      ? []
      : [described.map(argument => `- ${code(termOf(argument))}: ${describe(argument)}`).join('\n')]),
    ...headings.flatMap(heading => [
      ...(heading === undefined ? [] : [`### ${heading.replace(/:$/, '')}`]),
      flagTable(own.filter(option => option.helpGroupHeading === heading))
    ])
  ]
}

function termOf(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`
  return argument.required ? `<${name}>` : `[${name}]`
}

const describe = ({ description, argChoices }: Argument | Option): string =>
  [escapeMarkdown(description), argChoices?.map(code).join(', ')].filter(Boolean).join(': ')

function flagTable(options: readonly Option[]): string {
  const rows = options.map(option => {
    const [description = '', documentedDefault] = option.description.split('; default: ')
    const defaultValue = option.defaultValueDescription ?? (option.required ? option.defaultValue : undefined)
    const defaultText = defaultValue === undefined ? escapeMarkdown(documentedDefault ?? '') : code(defaultValue)
    return [code(option.flags), describe({ ...option, description }) + rangeOf(option), defaultText]
  })
  return table(['flag', 'what it does', 'default'], rows)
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
