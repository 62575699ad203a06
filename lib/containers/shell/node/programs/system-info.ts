// Programs that report on the container's user and system, such as id, hostname, uname, free, sysctl and tty.

import { ProgramError, unsupported, withErrorContext } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import { readFile } from '../system/input-readers.js'
import type { Process, Program } from '../system/process.js'
import { readAccountNames, readAccounts } from './files/permissions.js'

const memoryKibi = 16 * 2 ** 20 // This matches the node capacity that kubelets report.

/** Creates a program that takes no operands and prints one line. */
const oneLineProgram =
  (line: (process: Process) => string | Promise<string>, optionSpec = ''): Program =>
  async (process, args) => {
    parseOptions(args, optionSpec).expectOperands(0, 0)
    await process.print(`${await line(process)}\n`)
  }

const id: Program = async (process, args) => {
  const options = parseOptions(args, 'u|user g|group G|groups n|name r|real')
  const [name] = options.expectOperands(0, 1) as readonly string[]
  const account =
    name === undefined
      ? undefined
      : (await readAccounts(process, 'user')).find(fields => fields[0] === name || fields[2] === name)
  if (name !== undefined && account === undefined) throw new ProgramError(`unknown user ${name}`)
  const {
    uid = 0,
    gid = 0,
    groups = []
  } = account === undefined ? process.host.run : { uid: Number(account[2]), gid: Number(account[3]), groups: [] }
  const [users, groupNames] = [await readAccountNames(process, 'user'), await readAccountNames(process, 'group')]
  const groupIds = [...new Set([gid, ...groups])]
  const which = options.last('u', 'g', 'G')
  if (which === undefined) {
    const formatId = (names: ReadonlyMap<number, string>, numericId: number): string =>
      names.has(numericId) ? `${numericId}(${names.get(numericId)})` : String(numericId)
    return process.print(
      `uid=${formatId(users, uid)} gid=${formatId(groupNames, gid)} groups=${groupIds.map(numericId => formatId(groupNames, numericId)).join(',')}\n`
    )
  }
  const [ids, names] = which === 'u' ? [[uid], users] : [which === 'g' ? [gid] : groupIds, groupNames]
  await process.print(
    `${ids.map(numericId => (options.has('n') ? (names.get(numericId) ?? numericId) : numericId)).join(' ')}\n`
  )
  return options.has('n') && !ids.every(numericId => names.has(numericId)) ? 1 : 0
}

const whoami = oneLineProgram(async process => {
  const { uid = 0 } = process.host.run
  return (await readAccountNames(process, 'user')).get(uid) ?? Promise.reject(new ProgramError(`unknown uid ${uid}`))
})

const hostname: Program = async (process, args) => {
  const options = parseOptions(args, 's|short f|fqdn|long d|domain i|I|ip-address|all-ip-addresses')
  if (options.operands.length > 0) throw new ProgramError('sethostname: Operation not permitted')
  const { hostname, podIp } = process.host.run
  // The first name in the pod's /etc/hosts entry is the fully qualified one.
  const hosts = (await readFile(process, '/etc/hosts').catch(() => '')).split('\n').map(line => line.split(/\s+/))
  const fqdn = hosts.find(([address, ...names]) => address === podIp && names.includes(hostname))?.[1] ?? hostname
  const outputs = {
    s: hostname.split('.', 1)[0],
    f: fqdn,
    d: fqdn.split('.').slice(1).join('.'),
    i: podIp ?? '127.0.0.1'
  }
  await process.print(`${outputs[options.last('s', 'f', 'd', 'i') as keyof typeof outputs] ?? hostname}\n`)
}

const uname: Program = (process, args) => {
  const options = parseOptions(
    args,
    'a|all s|kernel-name n|nodename r|kernel-release v|kernel-version m|machine o|operating-system'
  )
  const fields = {
    s: 'Linux',
    n: process.host.run.hostname,
    r: '6.1.0-kabuki',
    v: '#1 SMP kabuki',
    m: 'x86_64',
    o: 'GNU/Linux'
  }
  const selected = Object.entries(fields).flatMap(([letter, text]) => (options.has('a', letter) ? [text] : []))
  return process.print(`${selected.join(' ') || fields.s}\n`)
}

/** Prints fixed memory figures. The total is `memoryKibi`, and actual usage is not measured. */
const free: Program = (process, args) => {
  const unit = parseOptions(args, 'b k m g h').last('b', 'k', 'm', 'g', 'h') ?? 'k'
  const size = (kibi: number): string =>
    unit === 'h' ? `${(kibi / 2 ** 20).toFixed(1)}G` : String(Math.floor(kibi * 1024 ** (1 - 'bkmg'.indexOf(unit))))
  const row = (name: string, cells: readonly string[]): string =>
    `${name.padEnd(7)}${cells.map(cell => cell.padStart(12)).join('')}\n`
  const [total, used] = [memoryKibi, memoryKibi / 64]
  const head = row('', ['total', 'used', 'free', 'shared', 'buff/cache', 'available'])
  return process.print(
    head + row('Mem:', [total, used, total - used, 0, 0, total - used].map(size)) + row('Swap:', [0, 0, 0].map(size))
  )
}

/** Reads and, if permitted, writes the files under /proc/sys. A key may use dots or slashes. */
const sysctl: Program = async (process, args) => {
  const options = parseOptions(args, 'n|values w|write q|quiet e|ignore')
  for (const operand of options.expectOperands(1)) {
    const [name = '', newValue] = operand.split(/=(.*)/s)
    const key = name.replaceAll('/', '.')
    const path = `/proc/sys/${key.replaceAll('.', '/')}`
    if ((await process.stat(path)) === undefined) {
      if (options.has('e')) continue
      throw new ProgramError(`error: '${name}' is an unknown key`)
    }
    if (newValue !== undefined)
      await withErrorContext(`error setting key '${key}'`, process.fs.writeFile(path, `${newValue}\n`))
    if (newValue === undefined || !options.has('q'))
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
  if (terminal === undefined) throw new ProgramError('standard input: Not a tty')
  if (args[0] === 'size') return process.print(`${terminal.rows} ${terminal.columns}\n`)
  if (args.length === 0 || args[0] === '-a')
    return process.print(`speed 38400 baud; rows ${terminal.rows}; columns ${terminal.columns};\n`)
  for (const remaining = [...args]; remaining.length > 0;) {
    const name = remaining.shift() as string
    if (/^(rows|cols|columns)$/.test(name))
      terminal[name === 'rows' ? 'rows' : 'columns'] = Number(remaining.shift()) || 1
    else if (name !== 'sane' && name !== 'echo') throw unsupported(`the setting ${name}`)
  }
}

export const systemInfoPrograms: Readonly<Record<string, Program>> = {
  ...{ id, whoami, hostname, uname, free, sysctl, tty, stty, logname: whoami },
  groups: async (process, args) => void (await id(process, ['-Gn', ...args])),
  nproc: oneLineProgram(() => '1', 'all'),
  arch: oneLineProgram(() => 'x86_64')
}
