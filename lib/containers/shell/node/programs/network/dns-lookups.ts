// Implements getent, dig, host and nslookup. They query the cluster's DNS and print the results in the format of the
// real programs.

import { isIP } from 'node:net'
import {
  type DnsRecord,
  type DnsResponse,
  dnsSoaTimes,
  dnsSrvPriority,
  dnsTtlSeconds,
  reverseNameOf
} from '../../../../../io/dns/index.js'
import { joinHostPort } from '../../../../../runtime/std/index.js'
import { resolve, searchDns } from '../../system/connections.js'
import { unsupported } from '../../system/errors.js'
import type { ParsedOptions } from '../../system/getopt-parser.js'
import type { Process, Program } from '../../system/process.js'
import { bufferedProgram, errorResult, type ProgramOutput, stdoutResult } from '../wrap-output-only-programs.js'

type Lookup = (process: Process, options: ParsedOptions) => Promise<ProgramOutput>

/** The accepted dig flags. The timeout and retry flags have no effect here. */
const digFlags = /^\+((no)?(search|short|tcp|recurse)|noall|answer|(time|timeout|tries|retry)=\d+)$/
const recordTypePattern = /^(A|AAAA|ANY|CNAME|MX|NS|PTR|SOA|SRV|TXT)$/i
const lines = (texts: readonly string[]): string => texts.map(text => `${text}\n`).join('')

/**
 * Implements `getent hosts NAME…`, and the passwd and group databases, which are read from files. Exits with 2 if a
 * name is not found.
 */
const getent: Lookup = async (process, { operands: [database = '', ...keys] }) => {
  if (database === 'passwd' || database === 'group') {
    const all = (await process.fs.readFile(`/etc/${database}`).catch(() => '')).split('\n').filter(line => line !== '')
    const matching = all.filter(
      line => keys.length === 0 || keys.some(key => key === line.split(':')[0] || key === line.split(':')[2])
    )
    return stdoutResult(lines(matching), matching.length > 0 ? 0 : 2)
  }
  if (!/^a?hosts(v4)?$/.test(database)) return errorResult(`Unknown database: ${database}`, 1)
  let output = ''
  let missing = false
  for (const key of keys) {
    const { name, addresses } = await resolve(process, key)
    missing ||= addresses.length === 0
    for (const [index, address] of addresses.entries()) {
      const at = address.padEnd(15)
      output +=
        database === 'hosts'
          ? `${at} ${name}\n`
          : `${at} STREAM${index === 0 ? ` ${name}` : ''}\n${at} DGRAM\n${at} RAW\n`
    }
  }
  return stdoutResult(output, missing ? 2 : 0)
}

/** As in the real dig, the search list is only used with `+search`. */
const dig: Lookup = async (process, options) => {
  const args = options.operands
  const unknownFlag = args.find(arg => arg.startsWith('+') && !digFlags.test(arg))
  if (unknownFlag !== undefined) throw unsupported(`option ${unknownFlag}`)
  await requireClusterNameserver(process, args.find(arg => arg.startsWith('@'))?.slice(1))
  const address = options.value('x')
  const isReverse = address !== undefined
  const positional = args.filter(arg => !/^[+@]/.test(arg) && arg !== 'IN')
  const typeArg = options.value('t') ?? positional.find(word => recordTypePattern.test(word))
  const type = isReverse ? 'PTR' : (typeArg?.toUpperCase() ?? 'A')
  const name = isReverse ? reverseNameOf(address) : positional.find(word => word !== typeArg)
  if (name === undefined)
    return errorResult('dig: this shell looks up names: dig [+search] [+short] NAME [A|AAAA|SRV|PTR|TXT]', 1)
  const { name: fqdn, response } = await searchDns(process, {
    name: args.includes('+search') ? name : `${name.replace(/\.$/, '')}.`,
    type
  })
  const { records, status } = response
  if (args.includes('+short')) return stdoutResult(lines(records.map(formatRecordData)))
  const answers = lines(records.map(formatDigRecord))
  if (args.includes('+noall')) return stdoutResult(args.includes('+answer') ? answers : '')
  const head = `;; ->>HEADER<<- opcode: QUERY, status: ${status}\n;; QUERY: 1, ANSWER: ${records.length}\n\n`
  return stdoutResult(
    `${head};; QUESTION SECTION:\n;${fqdn}.\t\tIN\t${type}\n\n${answers === '' ? '' : `;; ANSWER SECTION:\n${answers}\n`}`
  )
}

const host: Lookup = async (process, options) => {
  const [queryName, server] = options.operands
  if (queryName === undefined) return errorResult('Usage: host [-t TYPE] NAME', 1)
  await requireClusterNameserver(process, server)
  const type = isIP(queryName) !== 0 ? 'PTR' : (options.value('t') ?? 'A').toUpperCase()
  const isTypeUnspecified = type === 'A' && !options.has('t')
  const question = { name: isIP(queryName) !== 0 ? `${reverseNameOf(queryName)}.` : queryName, type }
  const { response } = await (isTypeUnspecified ? searchBothFamilies(process, queryName) : searchDns(process, question))
  if (response.records.length === 0)
    return response.status === 'NXDOMAIN'
      ? stdoutResult(`Host ${queryName} not found: 3(NXDOMAIN)\n`, 1)
      : stdoutResult(`${queryName} has no ${type} record\n`, options.has('t') ? 1 : 0)
  return stdoutResult(
    lines(response.records.map(record => `${record.name} ${hostRecordLabels[record.type]} ${formatRecordData(record)}`))
  )
}

/** Looks up both A and AAAA records, for queries that specify no type. */
async function searchBothFamilies(process: Process, queryName: string): ReturnType<typeof searchDns> {
  const ipv4 = await searchDns(process, { name: queryName, type: 'A' })
  const hasNoIpv4 = ipv4.response.records.length === 0
  const ipv6 = await searchDns(process, { name: hasNoIpv4 ? queryName : `${ipv4.name}.`, type: 'AAAA' })
  if (hasNoIpv4) return ipv6
  const records = [...ipv4.response.records, ...ipv6.response.records.filter(record => record.type === 'AAAA')]
  return { name: ipv4.name, response: { ...ipv4.response, records } }
}

const hostRecordLabels: Readonly<Record<DnsRecord['type'], string>> = {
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
  return (
    /^\s*nameserver\s+(\S+)/m.exec(await process.fs.readFile('/etc/resolv.conf').catch(() => ''))?.[1] ?? '127.0.0.1'
  )
}

/** Throws if another nameserver is requested, because only the cluster's DNS can be queried. */
async function requireClusterNameserver(process: Process, server: string | undefined): Promise<void> {
  if (server !== undefined && !(await resolve(process, server)).addresses.includes(await nameserverOf(process)))
    throw unsupported(`asking another nameserver (${server})`)
}

const nslookup: Lookup = async (process, options) => {
  const [name, serverArg] = options.operands
  if (name === undefined) return errorResult('nslookup: usage: nslookup HOST')
  await requireClusterNameserver(process, serverArg)
  const type = isIP(name) !== 0 ? 'PTR' : (options.value('type') ?? 'A').toUpperCase()
  const server = await nameserverOf(process)
  const queryName = isIP(name) !== 0 ? `${reverseNameOf(name)}.` : name
  const isTypeUnspecified = type === 'A' && !options.has('type')
  const found = await (isTypeUnspecified
    ? searchBothFamilies(process, queryName)
    : searchDns(process, { name: queryName, type })
  ).catch(() => undefined)
  const head = `Server:\t\t${server}\nAddress:\t${joinHostPort(server, 53)}\n\n`
  if (found === undefined) return stdoutResult(`${head};; connection timed out; no servers could be reached\n\n`, 1)
  if (found.response.records.length === 0)
    return stdoutResult(`${head}${formatNotFound(found.name, found.response, type)}\n\n`, 1)
  return stdoutResult(`${head}${found.response.records.map(formatNslookupRecord).join('')}\n`)
}

const formatNotFound = (name: string, { status }: DnsResponse, type: string): string =>
  status === 'NOERROR' ? `*** Can't find ${name}: No answer for ${type}` : `** server can't find ${name}: ${status}`

function formatNslookupRecord(record: DnsRecord): string {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return `Name:\t${record.name}\nAddress: ${record.address}\n`
    case 'CNAME':
      return `${record.name}\tcanonical name = ${record.target}\n`
    case 'PTR':
      return `${record.name}\tname = ${record.target}\n`
    case 'SRV':
      return `${record.name}\tservice = ${formatRecordData(record)}\n`
    default:
      return `${record.name}\ttext = ${formatRecordData(record)}\n`
  }
}

const formatDigRecord = (record: DnsRecord): string =>
  `${record.name}.\t${dnsTtlSeconds}\tIN\t${record.type}\t${formatRecordData(record)}`

function formatRecordData(record: DnsRecord): string {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return record.address
    case 'TXT':
      return JSON.stringify(record.text)
    case 'SOA':
      return `${record.target}. ${record.mailbox}. ${dnsSoaTimes.join(' ')}`
    case 'SRV':
      return `${dnsSrvPriority} ${record.weight} ${record.port} ${record.target}.`
    default:
      return `${record.target}.`
  }
}

export const lookupPrograms: Readonly<Record<string, Program>> = {
  getent: bufferedProgram('', getent),
  dig: bufferedProgram('x= t= 4', dig),
  host: bufferedProgram('t= W=', host),
  // The long options of nslookup start with a single dash.
  nslookup: (process, args) =>
    bufferedProgram('type|query|querytype= timeout= retry=', nslookup)(
      process,
      args.map(arg => arg.replace(/^-q=/, '-type=').replace(/^-(?=\w+=)/, '--'))
    )
}
