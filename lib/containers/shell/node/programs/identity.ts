// Programs that report on the container's user and system, such as id, hostname, uname, free, sysctl and tty.

import { Failure, trying, unsupported } from '../system/failures.js'
import { parseOptions } from '../system/options.js'
import type { Process, Program } from '../system/process.js'
import { readFile } from '../system/readers.js'
import { accountsOf, namesOf } from './files/modes.js'

const memoryKibi = 16 * 2 ** 20 // This matches the node capacity that kubelets report.

/** Creates a program that takes no operands and prints one line. */
const saying =
  (line: (process: Process) => string | Promise<string>, declared = ''): Program =>
  async (process, args) => {
    parseOptions(args, declared).expect(0, 0)
    await process.print(`${await line(process)}\n`)
  }

const id: Program = async (process, args) => {
  const options = parseOptions(args, 'u|user g|group G|groups n|name r|real')
  const [name] = options.expect(0, 1) as readonly string[]
  const account =
    name === undefined ? undefined : (await accountsOf(process, 'user')).find(fields => fields[0] === name || fields[2] === name)
  if (name !== undefined && account === undefined) throw new Failure(`unknown user ${name}`)
  const {
    uid = 0,
    gid = 0,
    groups = []
  } = account === undefined ? process.host.run : { uid: Number(account[2]), gid: Number(account[3]), groups: [] }
  const [users, groupNames] = [await namesOf(process, 'user'), await namesOf(process, 'group')]
  const all = [...new Set([gid, ...groups])]
  const which = options.last('u', 'g', 'G')
  if (which === undefined) {
    const named = (names: ReadonlyMap<number, string>, one: number): string => (names.has(one) ? `${one}(${names.get(one)})` : String(one))
    return process.print(
      `uid=${named(users, uid)} gid=${named(groupNames, gid)} groups=${all.map(one => named(groupNames, one)).join(',')}\n`
    )
  }
  const [ids, names] = which === 'u' ? [[uid], users] : [which === 'g' ? [gid] : all, groupNames]
  await process.print(`${ids.map(one => (options.has('n') ? (names.get(one) ?? one) : one)).join(' ')}\n`)
  return options.has('n') && !ids.every(one => names.has(one)) ? 1 : 0
}

const whoami = saying(async process => {
  const { uid = 0 } = process.host.run
  return (await namesOf(process, 'user')).get(uid) ?? Promise.reject(new Failure(`unknown uid ${uid}`))
})

const hostname: Program = async (process, args) => {
  const options = parseOptions(args, 's|short f|fqdn|long d|domain i|I|ip-address|all-ip-addresses')
  if (options.operands.length > 0) throw new Failure('sethostname: Operation not permitted')
  const { hostname, podIp } = process.host.run
  // The first name in the pod's /etc/hosts entry is the fully qualified one.
  const hosts = (await readFile(process, '/etc/hosts').catch(() => '')).split('\n').map(line => line.split(/\s+/))
  const full = hosts.find(([address, ...names]) => address === podIp && names.includes(hostname))?.[1] ?? hostname
  const answers = { s: hostname.split('.', 1)[0], f: full, d: full.split('.').slice(1).join('.'), i: podIp ?? '127.0.0.1' }
  await process.print(`${answers[options.last('s', 'f', 'd', 'i') as keyof typeof answers] ?? hostname}\n`)
}

const uname: Program = (process, args) => {
  const options = parseOptions(args, 'a|all s|kernel-name n|nodename r|kernel-release v|kernel-version m|machine o|operating-system')
  const parts = { s: 'Linux', n: process.host.run.hostname, r: '6.1.0-kabuki', v: '#1 SMP kabuki', m: 'x86_64', o: 'GNU/Linux' }
  const shown = Object.entries(parts).flatMap(([letter, text]) => (options.has('a', letter) ? [text] : []))
  return process.print(`${shown.join(' ') || parts.s}\n`)
}

/** Prints the memory of the container's node, as its kubelet reports it. */
const free: Program = (process, args) => {
  const unit = parseOptions(args, 'b k m g h').last('b', 'k', 'm', 'g', 'h') ?? 'k'
  const size = (kibi: number): string =>
    unit === 'h' ? `${(kibi / 2 ** 20).toFixed(1)}G` : String(Math.floor(kibi * 1024 ** (1 - 'bkmg'.indexOf(unit))))
  const row = (name: string, cells: readonly string[]): string => `${name.padEnd(7)}${cells.map(cell => cell.padStart(12)).join('')}\n`
  const [total, used] = [memoryKibi, memoryKibi / 64]
  const head = row('', ['total', 'used', 'free', 'shared', 'buff/cache', 'available'])
  return process.print(head + row('Mem:', [total, used, total - used, 0, 0, total - used].map(size)) + row('Swap:', [0, 0, 0].map(size)))
}

/** Reads and, if permitted, writes the files under /proc/sys. A key may use dots or slashes. */
const sysctl: Program = async (process, args) => {
  const options = parseOptions(args, 'n|values w|write q|quiet e|ignore')
  for (const operand of options.expect(1)) {
    const [name = '', wanted] = operand.split(/=(.*)/s)
    const key = name.replaceAll('/', '.')
    const path = `/proc/sys/${key.replaceAll('.', '/')}`
    if ((await process.stat(path)) === undefined) {
      if (options.has('e')) continue
      throw new Failure(`error: '${name}' is an unknown key`)
    }
    if (wanted !== undefined) await trying(`error setting key '${key}'`, process.fs.writeFile(path, `${wanted}\n`))
    if (wanted === undefined || !options.has('q'))
      await process.print(`${options.has('n') ? '' : `${key} = `}${await readFile(process, path)}`)
  }
}

const tty: Program = async (process, args) => {
  const isTerminal = process.files.get(0)?.terminal !== undefined
  if (!parseOptions(args, 's').has('s')) await process.print(isTerminal ? '/dev/pts/0\n' : 'not a tty\n')
  return isTerminal ? 0 : 1
}

const stty: Program = async (process, args) => {
  const { terminal } = process.file(0)
  if (terminal === undefined) throw new Failure('standard input: Not a tty')
  if (args[0] === 'size') return process.print(`${terminal.rows} ${terminal.columns}\n`)
  if (args.length === 0 || args[0] === '-a') return process.print(`speed 38400 baud; rows ${terminal.rows}; columns ${terminal.columns};\n`)
  for (const left = [...args]; left.length > 0; ) {
    const name = left.shift() as string
    if (/^(rows|cols|columns)$/.test(name)) terminal[name === 'rows' ? 'rows' : 'columns'] = Number(left.shift()) || 1
    else if (name !== 'sane' && name !== 'echo') throw unsupported(`the setting ${name}`)
  }
}

export const identityPrograms: Readonly<Record<string, Program>> = {
  ...{ id, whoami, hostname, uname, free, sysctl, tty, stty, logname: whoami },
  groups: async (process, args) => void (await id(process, ['-Gn', ...args])),
  nproc: saying(() => '1', 'all'),
  arch: saying(() => 'x86_64')
}
