// Lookups: getent, dig, host and nslookup: names as the cluster has them, in the words of those programs.

import { isIP } from 'node:net'
import type { Command, ExecResult, IFileSystem, ResolvedCommandContext } from 'just-bash'
import { type DnsAnswer, type DnsRecord, dnsPriority, dnsSoaTimes, dnsTtlSeconds, reverseNameOf } from '../../ports/index.js'
import { joinHostPort } from '../../std/index.js'
import { resolve, type ShellNetwork, search } from './shell-network.js'

type Lookup = (to: ShellNetwork, args: readonly string[], ctx: ResolvedCommandContext) => Promise<ExecResult>

const done = (stdout: string, exitCode = 0): ExecResult => ({ stdout, stderr: '', exitCode })
const failed = (stderr: string, exitCode: number): ExecResult => ({ stdout: '', stderr: `${stderr}\n`, exitCode })
const types = /^(A|AAAA|ANY|CNAME|MX|NS|PTR|SOA|SRV|TXT)$/i
const lines = (texts: readonly string[]): string => texts.map(text => `${text}\n`).join('')

/** `getent hosts NAME…`; also passwd and group, which are files. 2: nothing of that name. */
const getent: Lookup = async (to, [database = '', ...keys], ctx) => {
  if (database === 'passwd' || database === 'group') {
    const all = (await ctx.fs.readFile(`/etc/${database}`).catch(() => '')).split('\n').filter(line => line !== '')
    const wanted = all.filter(line => keys.length === 0 || keys.some(key => key === line.split(':')[0] || key === line.split(':')[2]))
    return done(lines(wanted), wanted.length > 0 ? 0 : 2)
  }
  if (!/^a?hosts(v4)?$/.test(database)) return failed(`Unknown database: ${database}`, 1)
  let said = ''
  let missing = false
  for (const key of keys) {
    const { name, addresses } = await resolve(to, ctx.fs, key)
    missing ||= addresses.length === 0
    for (const [index, address] of addresses.entries()) {
      const at = address.padEnd(15)
      said += database === 'hosts' ? `${at} ${name}\n` : `${at} STREAM${index === 0 ? ` ${name}` : ''}\n${at} DGRAM\n${at} RAW\n`
    }
  }
  return done(said, missing ? 2 : 0)
}

/** Only `+search` looks beyond the name as it is given, as upstream's dig. */
const dig: Lookup = async (to, args, ctx) => {
  const address = args[args.indexOf('-x') + 1]
  const isReverse = args.includes('-x') && address !== undefined
  const words = args.filter((arg, index) => !/^[+@-]/.test(arg) && arg !== 'IN' && args[index - 1] !== '-t' && !isReverse)
  const given = args.includes('-t') ? args[args.indexOf('-t') + 1] : words.find(word => types.test(word))
  const type = isReverse ? 'PTR' : (given?.toUpperCase() ?? 'A')
  const name = isReverse ? reverseNameOf(address) : words.find(word => word !== given)
  if (name === undefined) return failed('dig: this shell looks up names: dig [+search] [+short] NAME [A|AAAA|SRV|PTR|TXT]', 1)
  const { name: full, answer } = await search(to, ctx.fs, { name: args.includes('+search') ? name : `${name.replace(/\.$/, '')}.`, type })
  const { records, status } = answer
  if (args.includes('+short')) return done(lines(records.map(textOf)))
  const answers = lines(records.map(written))
  if (args.includes('+noall')) return done(args.includes('+answer') ? answers : '')
  const head = `;; ->>HEADER<<- opcode: QUERY, status: ${status}\n;; QUERY: 1, ANSWER: ${records.length}\n\n`
  return done(`${head};; QUESTION SECTION:\n;${full}.\t\tIN\t${type}\n\n${answers === '' ? '' : `;; ANSWER SECTION:\n${answers}\n`}`)
}

const host: Lookup = async (to, args, ctx) => {
  const at = args.indexOf('-t')
  const asked = args.find((arg, index) => !arg.startsWith('-') && (at < 0 || index !== at + 1))
  if (asked === undefined) return failed('Usage: host [-t TYPE] NAME', 1)
  const type = isIP(asked) !== 0 ? 'PTR' : at < 0 ? 'A' : (args[at + 1] ?? 'A').toUpperCase()
  const isOpen = type === 'A' && at < 0
  const question = { name: isIP(asked) !== 0 ? `${reverseNameOf(asked)}.` : asked, type }
  const { answer } = await (isOpen ? searchBoth(to, ctx.fs, asked) : search(to, ctx.fs, question))
  if (answer.records.length === 0)
    return answer.status === 'NXDOMAIN'
      ? done(`Host ${asked} not found: 3(NXDOMAIN)\n`, 1)
      : done(`${asked} has no ${type} record\n`, at < 0 ? 0 : 1)
  return done(lines(answer.records.map(record => `${record.name} ${phrases[record.type]} ${textOf(record)}`)))
}

/** Who names no type is told of the addresses of both families. */
async function searchBoth(to: ShellNetwork, fs: IFileSystem, asked: string): ReturnType<typeof search> {
  const four = await search(to, fs, { name: asked, type: 'A' })
  const isNone = four.answer.records.length === 0
  const six = await search(to, fs, { name: isNone ? asked : `${four.name}.`, type: 'AAAA' })
  if (isNone) return six
  const records = [...four.answer.records, ...six.answer.records.filter(record => record.type === 'AAAA')]
  return { name: four.name, answer: { ...four.answer, records } }
}

const phrases: Readonly<Record<DnsRecord['type'], string>> = {
  A: 'has address',
  AAAA: 'has IPv6 address',
  CNAME: 'is an alias for',
  NS: 'name server',
  PTR: 'domain name pointer',
  SOA: 'has SOA record',
  SRV: 'has SRV record',
  TXT: 'descriptive text'
}

const nslookup: Lookup = async (to, args, ctx) => {
  const name = args.find(arg => !arg.startsWith('-'))
  if (name === undefined) return { stdout: '', stderr: 'nslookup: usage: nslookup HOST\n', exitCode: 1 }
  const type =
    isIP(name) !== 0 ? 'PTR' : (/^-(?:query|q|type)=(\w+)$/.exec(args.find(arg => arg.includes('=')) ?? '')?.[1] ?? 'A').toUpperCase()
  const conf = await ctx.fs.readFile('/etc/resolv.conf').catch(() => '')
  const server = /^\s*nameserver\s+(\S+)/m.exec(conf)?.[1] ?? '127.0.0.1'
  const asked = isIP(name) !== 0 ? `${reverseNameOf(name)}.` : name
  const isOpen = type === 'A' && !args.some(arg => arg.includes('='))
  const found = await (isOpen ? searchBoth(to, ctx.fs, asked) : search(to, ctx.fs, { name: asked, type })).catch(() => undefined)
  const head = `Server:\t\t${server}\nAddress:\t${joinHostPort(server, 53)}\n\n`
  if (found === undefined) return done(`${head};; connection timed out; no servers could be reached\n\n`, 1)
  if (found.answer.records.length === 0) return done(`${head}${absence(found.name, found.answer, type)}\n\n`, 1)
  return done(`${head}${found.answer.records.map(looked).join('')}\n`)
}

const absence = (name: string, { status }: DnsAnswer, type: string): string =>
  status === 'NOERROR' ? `*** Can't find ${name}: No answer for ${type}` : `** server can't find ${name}: ${status}`

function looked(record: DnsRecord): string {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return `Name:\t${record.name}\nAddress: ${record.address}\n`
    case 'CNAME':
      return `${record.name}\tcanonical name = ${record.target}\n`
    case 'PTR':
      return `${record.name}\tname = ${record.target}\n`
    case 'SRV':
      return `${record.name}\tservice = ${textOf(record)}\n`
    default:
      return `${record.name}\ttext = ${textOf(record)}\n`
  }
}

const written = (record: DnsRecord): string => `${record.name}.\t${dnsTtlSeconds}\tIN\t${record.type}\t${textOf(record)}`

function textOf(record: DnsRecord): string {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return record.address
    case 'TXT':
      return JSON.stringify(record.text)
    case 'SOA':
      return `${record.target}. ${record.mailbox}. ${dnsSoaTimes.join(' ')}`
    case 'SRV':
      return `${dnsPriority} ${record.weight} ${record.port} ${record.target}.`
    default:
      return `${record.target}.`
  }
}

const programs: Readonly<Record<string, Lookup>> = { getent, dig, host, nslookup }

export const lookupCommands = (to: ShellNetwork): Command[] =>
  Object.entries(programs).map(([name, look]) => ({ name, execute: (args, ctx) => look(to, args, ctx) }))
