// Simulates package managers such as apt-get, apk and yum. Nothing is downloaded. A package counts as installed if the
// shell has its commands. For any other package, the error explains how to give an image its own program.

import type { Program } from '../system/process.js'
import { type Report, reporting } from './reports.js'

/** The distribution packages whose commands this shell provides. */
const packages: ReadonlySet<string> = new Set(
  (
    'curl wget bind-tools bind-utils bind9-host bind9-dnsutils dnsutils bash coreutils findutils grep sed gawk mawk tar gzip diffutils file tree jq less ' +
    'vim vim-tiny nano util-linux procps procps-ng psmisc net-tools iproute2 iproute netcat netcat-openbsd netcat-traditional nmap-ncat ncat ' +
    'telnet busybox busybox-extras hostname xxd vim-common ca-certificates apt-utils apt-transport-https tzdata locales gnupg gettext gettext-base'
  ).split(' ')
)

interface Manager {
  readonly name: string
  /** The subcommands that install packages. */
  readonly installs: readonly string[]
  /** The subcommands that succeed without doing anything. */
  readonly idle: readonly string[]
  readonly known: (name: string) => string
  readonly unknown: (name: string) => string
  readonly closing: string
  readonly exitCode: number
}

const hint = 'this shell is simulated, and downloads nothing: kabuki up --image NAME=./program.mjs gives an image a program of its own'

const managers: readonly Manager[] = [
  ...['apt-get', 'apt', 'aptitude'].map(name => ({
    name,
    installs: ['install', 'reinstall'],
    idle: ['update', 'upgrade', 'dist-upgrade', 'full-upgrade', 'clean', 'autoclean', 'autoremove', 'remove', 'purge'],
    known: (one: string) => `${one} is already the newest version.\n`,
    unknown: (one: string) => `E: Unable to locate package ${one}\n`,
    closing: '0 upgraded, 0 newly installed, 0 to remove and 0 not upgraded.\n',
    exitCode: 100
  })),
  {
    name: 'apk',
    installs: ['add'],
    idle: ['update', 'upgrade', 'fix', 'del', 'cache'],
    known: () => '',
    unknown: one => `ERROR: unable to select packages:\n  ${one} (no such package):\n    required by: world[${one}]\n`,
    closing: 'OK: nothing to download: this shell has these commands\n',
    exitCode: 1
  },
  ...['yum', 'dnf', 'microdnf'].map(name => ({
    name,
    installs: ['install'],
    idle: ['update', 'upgrade', 'makecache', 'clean', 'remove', 'check-update'],
    known: (one: string) => `Package ${one} is already installed.\n`,
    unknown: (one: string) => `No match for argument: ${one}\nError: Unable to find a match: ${one}\n`,
    closing: 'Nothing to do.\nComplete!\n',
    exitCode: 1
  }))
]

/** These options control downloads and prompts, so they have no effect here. */
const declared =
  'y|yes|assume-yes|assumeyes q|quiet U|update|update-cache u|upgrade no-cache no-progress no-install-recommends nodocs t|virtual= o= setopt='

export const packagePrograms: Readonly<Record<string, Program>> = Object.fromEntries(
  managers.map(manager => [manager.name, reporting(declared, ({ host }, { operands }) => manage(manager, host.run.uid ?? 0, operands))])
)

function manage(manager: Manager, uid: number, args: readonly string[]): Report {
  const said = (stdout: string, stderr = '', exitCode = 0): Report => ({ stdout, stderr, exitCode })
  const [verb = '', ...wanted] = args
  const isInstall = manager.installs.includes(verb)
  if (!isInstall && !manager.idle.includes(verb))
    return said('', `${manager.name}: ${verb || 'this'} is not supported here: ${hint}\n`, manager.exitCode)
  if (uid !== 0) return said('', `${manager.name}: Permission denied (are you root?)\n`, manager.exitCode)
  if (!isInstall) return said(`${manager.name}: nothing to do: this simulated shell downloads nothing\n`)
  const plain = wanted.map(name => name.replace(/[=<>~@/].*$/, ''))
  const missing = plain.filter(name => !packages.has(name))
  if (missing.length > 0) return said('', `${missing.map(manager.unknown).join('')}${manager.name}: ${hint}\n`, manager.exitCode)
  return said(`${plain.map(manager.known).join('')}${manager.closing}`)
}
