// Simulates package managers such as apt-get, apk and yum. Nothing is downloaded. The packages in `availablePackages`
// count as installed. For any other package, the error explains how to give an image its own program.

import type { Program } from '../system/process.js'
import { bufferedProgram, type ProgramOutput } from './wrap-output-only-programs.js'

/** The distribution packages that count as already installed. This shell provides the commands of most of them. */
const availablePackages: ReadonlySet<string> = new Set(
  (
    'curl wget bind-tools bind-utils bind9-host bind9-dnsutils dnsutils bash coreutils findutils grep sed gawk mawk tar gzip diffutils file tree jq less ' +
    'vim vim-tiny nano util-linux procps procps-ng psmisc net-tools iproute2 iproute netcat netcat-openbsd netcat-traditional nmap-ncat ncat ' +
    'telnet busybox busybox-extras hostname xxd vim-common ca-certificates apt-utils apt-transport-https tzdata locales gnupg gettext gettext-base'
  ).split(' ')
)

interface PackageManager {
  readonly name: string
  /** The subcommands that install packages. */
  readonly installVerbs: readonly string[]
  /** The subcommands that succeed without doing anything. */
  readonly noOpVerbs: readonly string[]
  readonly formatInstalled: (name: string) => string
  readonly formatNotFound: (name: string) => string
  readonly summary: string
  readonly exitCode: number
}

const hint =
  'this shell is simulated, and downloads nothing: kabuki up --image NAME=./program.mjs gives an image a program of its own'

const managers: readonly PackageManager[] = [
  ...['apt-get', 'apt', 'aptitude'].map(name => ({
    name,
    installVerbs: ['install', 'reinstall'],
    noOpVerbs: [
      'update',
      'upgrade',
      'dist-upgrade',
      'full-upgrade',
      'clean',
      'autoclean',
      'autoremove',
      'remove',
      'purge'
    ],
    formatInstalled: (packageName: string) => `${packageName} is already the newest version.\n`,
    formatNotFound: (packageName: string) => `E: Unable to locate package ${packageName}\n`,
    summary: '0 upgraded, 0 newly installed, 0 to remove and 0 not upgraded.\n',
    exitCode: 100
  })),
  {
    name: 'apk',
    installVerbs: ['add'],
    noOpVerbs: ['update', 'upgrade', 'fix', 'del', 'cache'],
    formatInstalled: () => '',
    formatNotFound: packageName =>
      `ERROR: unable to select packages:\n  ${packageName} (no such package):\n    required by: world[${packageName}]\n`,
    summary: 'OK: nothing to download: this shell has these commands\n',
    exitCode: 1
  },
  ...['yum', 'dnf', 'microdnf'].map(name => ({
    name,
    installVerbs: ['install'],
    noOpVerbs: ['update', 'upgrade', 'makecache', 'clean', 'remove', 'check-update'],
    formatInstalled: (packageName: string) => `Package ${packageName} is already installed.\n`,
    formatNotFound: (packageName: string) =>
      `No match for argument: ${packageName}\nError: Unable to find a match: ${packageName}\n`,
    summary: 'Nothing to do.\nComplete!\n',
    exitCode: 1
  }))
]

/** These options control downloads and prompts, so they have no effect here. */
const ignoredOptions =
  'y|yes|assume-yes|assumeyes q|quiet U|update|update-cache u|upgrade no-cache no-progress no-install-recommends nodocs t|virtual= o= setopt='

export const packagePrograms: Readonly<Record<string, Program>> = Object.fromEntries(
  managers.map(manager => [
    manager.name,
    bufferedProgram(ignoredOptions, ({ host }, { operands }) => runPackageManager(manager, host.run.uid ?? 0, operands))
  ])
)

function runPackageManager(manager: PackageManager, uid: number, args: readonly string[]): ProgramOutput {
  const result = (stdout: string, stderr = '', exitCode = 0): ProgramOutput => ({ stdout, stderr, exitCode })
  const [verb = '', ...requested] = args
  const isInstall = manager.installVerbs.includes(verb)
  if (!isInstall && !manager.noOpVerbs.includes(verb))
    return result('', `${manager.name}: ${verb || 'this'} is not supported here: ${hint}\n`, manager.exitCode)
  if (uid !== 0) return result('', `${manager.name}: Permission denied (are you root?)\n`, manager.exitCode)
  if (!isInstall) return result(`${manager.name}: nothing to do: this simulated shell downloads nothing\n`)
  const names = requested.map(name => name.replace(/[=<>~@/].*$/, ''))
  const missing = names.filter(name => !availablePackages.has(name))
  if (missing.length > 0)
    return result('', `${missing.map(manager.formatNotFound).join('')}${manager.name}: ${hint}\n`, manager.exitCode)
  return result(`${names.map(manager.formatInstalled).join('')}${manager.summary}`)
}
