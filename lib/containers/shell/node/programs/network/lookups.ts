// Implements getent, dig, host and nslookup. They query the cluster's DNS and print the results in the format of the real programs.

import { isIP } from 'node:net'
import { type DnsAnswer, type DnsRecord, dnsPriority, dnsSoaTimes, dnsTtlSeconds, reverseNameOf } from '../../../../../io/dns/index.js'
import { joinHostPort } from '../../../../../runtime/std/index.js'
import { resolve, search } from '../../system/connections.js'
import { unsupported } from '../../system/failures.js'
import type { Options } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { done, failed, type Report, reporting } from '../reports.js'

type Lookup = (process: Process, options: Options) => Promise<Report>

/** The accepted dig flags. The timeout and retry flags have no effect here. */
const digFlags = /^\+((no)?(search|short|tcp|recurse)|noall|answer|(time|timeout|tries|retry)=\d+)$/
const types = /^(A|AAAA|ANY|CNAME|MX|NS|PTR|SOA|SRV|TXT)$/i
const lines = (texts: readonly string[]): string => texts.map(text => `${text}\n`).join('')

/**
 * Implements `getent hosts NAME…`, and the passwd and group databases, which are read from files. Exits with 2 if a
 * name is not found.
 */
const getent: Lookup = async (process, { operands: [database = '', ...keys] }) => {
  if (database === 'passwd' || database === 'group') {
    const all = (await process.fs.readFile(`/etc/${database}`).catch(() => '')).split('\n').filter(line => line !== '')
    const wanted = all.filter(line => keys.length === 0 || keys.some(key => key === line.split(':')[0] || key === line.split(':')[2]))
    return done(lines(wanted), wanted.length > 0 ? 0 : 2)
  }
  if (!/^a?hosts(v4)?$/.test(database)) return failed(`Unknown database: ${database}`, 1)
  let said = ''
  let missing = false
  for (const key of keys) {
    const { name, addresses } = await resolve(process, key)
    missing ||= addresses.length === 0
    for (const [index, address] of addresses.entries()) {
      const at = address.padEnd(15)
      said += database === 'hosts' ? `${at} ${name}\n` : `${at} STREAM${index === 0 ? ` ${name}` : ''}\n${at} DGRAM\n${at} RAW\n`
    }
  }
  return done(said, missing ? 2 : 0)
}

/** As in the real dig, the search list is only used with `+search`. */
const dig: Lookup = async (process, options) => {
  const args = options.operands
  const strange = args.find(arg => arg.startsWith('+') && !digFlags.test(arg))
  if (strange !== undefined) throw unsupported(`option ${strange}`)
  await expectNameserver(process, args.find(arg => arg.startsWith('@'))?.slice(1))
  const address = options.value('x')
  const isReverse = address !== undefined
  const words = args.filter(arg => !/^[+@]/.test(arg) && arg !== 'IN')
  const given = options.value('t') ?? words.find(word => types.test(word))
  const type = isReverse ? 'PTR' : (given?.toUpperCase() ?? 'A')
  const name = isReverse ? reverseNameOf(address) : words.find(word => word !== given)
  if (name === undefined) return failed('dig: this shell looks up names: dig [+search] [+short] NAME [A|AAAA|SRV|PTR|TXT]', 1)
  const { name: full, answer } = await search(process, { name: args.includes('+search') ? name : `${name.replace(/\.$/, '')}.`, type })
  const { records, status } = answer
  if (args.includes('+short')) return done(lines(records.map(textOf)))
  const answers = lines(records.map(written))
  if (args.includes('+noall')) return done(args.includes('+answer') ? answers : '')
  const head = `;; ->>HEADER<<- opcode: QUERY, status: ${status}\n;; QUERY: 1, ANSWER: ${records.length}\n\n`
  return done(`${head};; QUESTION SECTION:\n;${full}.\t\tIN\t${type}\n\n${answers === '' ? '' : `;; ANSWER SECTION:\n${answers}\n`}`)
}

const host: Lookup = async (process, options) => {
  const [asked, server] = options.operands
  if (asked === undefined) return failed('Usage: host [-t TYPE] NAME', 1)
  await expectNameserver(process, server)
  const type = isIP(asked) !== 0 ? 'PTR' : (options.value('t') ?? 'A').toUpperCase()
  const isOpen = type === 'A' && !options.has('t')
  const question = { name: isIP(asked) !== 0 ? `${reverseNameOf(asked)}.` : asked, type }
  const { answer } = await (isOpen ? searchBoth(process, asked) : search(process, question))
  if (answer.records.length === 0)
    return answer.status === 'NXDOMAIN'
      ? done(`Host ${asked} not found: 3(NXDOMAIN)\n`, 1)
      : done(`${asked} has no ${type} record\n`, options.has('t') ? 1 : 0)
  return done(lines(answer.records.map(record => `${record.name} ${phrases[record.type]} ${textOf(record)}`)))
}

/** Looks up both A and AAAA records, for queries that specify no type. */
async function searchBoth(process: Process, asked: string): ReturnType<typeof search> {
  const four = await search(process, { name: asked, type: 'A' })
  const isNone = four.answer.records.length === 0
  const six = await search(process, { name: isNone ? asked : `${four.name}.`, type: 'AAAA' })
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

async function nameserverOf(process: Process): Promise<string> {
  return /^\s*nameserver\s+(\S+)/m.exec(await process.fs.readFile('/etc/resolv.conf').catch(() => ''))?.[1] ?? '127.0.0.1'
}

/** Throws if another nameserver is requested, because only the cluster's DNS can be queried. */
async function expectNameserver(process: Process, server: string | undefined): Promise<void> {
  if (server !== undefined && !(await resolve(process, server)).addresses.includes(await nameserverOf(process)))
    throw unsupported(`asking another nameserver (${server})`)
}

const nslookup: Lookup = async (process, options) => {
  const [name, named] = options.operands
  if (name === undefined) return failed('nslookup: usage: nslookup HOST')
  await expectNameserver(process, named)
  const type = isIP(name) !== 0 ? 'PTR' : (options.value('type') ?? 'A').toUpperCase()
  const server = await nameserverOf(process)
  const asked = isIP(name) !== 0 ? `${reverseNameOf(name)}.` : name
  const isOpen = type === 'A' && !options.has('type')
  const found = await (isOpen ? searchBoth(process, asked) : search(process, { name: asked, type })).catch(() => undefined)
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

export const lookupPrograms: Readonly<Record<string, Program>> = {
  getent: reporting('', getent),
  dig: reporting('x= t= 4', dig),
  host: reporting('t= W=', host),
  // The long options of nslookup start with a single dash.
  nslookup: (process, args) =>
    reporting('type|query|querytype= timeout= retry=', nslookup)(
      process,
      args.map(arg => arg.replace(/^-q=/, '-type=').replace(/^-(?=\w+=)/, '--'))
    )
}
