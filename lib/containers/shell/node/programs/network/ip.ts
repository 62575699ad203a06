// Implements ip(8) and ifconfig(8), which show a container's interfaces, address and route. With NET_ADMIN, a container
// can add dummy interfaces, which carry no traffic.
//
// Added interfaces are not visible to the pod's other containers, and addresses and routes cannot be changed.

import { nodeAddressOf } from '../../../../../kubernetes/network/index.js'
import type { ParsedOptions } from '../../system/getopt-parser.js'
import type { Process, Program } from '../../system/process.js'
import { hasCapability } from '../command-wrappers.js'
import {
  bufferedProgram,
  errorResult as failedWith,
  type ProgramOutput,
  stdoutResult
} from '../wrap-output-only-programs.js'

const failed = (message: string, exitCode = 2): ProgramOutput => failedWith(message, exitCode)

const capNetAdmin = 12 // The bit number of CAP_NET_ADMIN.
const interfacesFolder = '/sys/class/net' // Linux lists the network interfaces here.
const builtInInterfaces: readonly string[] = ['lo', 'eth0']

export const interfacePrograms: Readonly<Record<string, Program>> = {
  ip: bufferedProgram('4 6 o|oneline', ip),
  ifconfig: bufferedProgram('a', ifconfig)
}

function ifconfig({ host }: Process, options: ParsedOptions): ProgramOutput {
  const { podIp = '127.0.0.1' } = host.run
  const [device] = options.expectOperands(0, 1) as readonly string[]
  const all = [
    [
      'eth0      Link encap:Ethernet',
      podIp.includes(':') ? `inet6 addr: ${podIp}/64 Scope:Global` : `inet addr:${podIp}  Mask:255.255.255.0`
    ],
    ['lo        Link encap:Local Loopback', 'inet addr:127.0.0.1  Mask:255.0.0.0']
  ].filter(([head]) => device === undefined || head?.startsWith(`${device} `))
  if (all.length === 0) return failed(`ifconfig: ${device}: error fetching interface information: Device not found`, 1)
  return stdoutResult(
    all
      .map(([head, address]) => `${head}\n          ${address}\n          UP RUNNING  MTU:65536  Metric:1\n\n`)
      .join('')
  )
}

async function ip(process: Process, options: ParsedOptions): Promise<ProgramOutput> {
  const { podIp = '127.0.0.1' } = process.host.run
  const [object = '', verb = 'show', ...rest] = options.operands
  const isLink = 'link'.startsWith(object)
  const isRoute = 'route'.startsWith(object)
  if (object === '' || !(isLink || isRoute || 'address'.startsWith(object)))
    return failed(`ip: unknown object: ${object}`, 1)
  if (!['show', 'list', 'ls', 's', 'l', 'get'].includes(verb)) {
    if (!(await hasCapability(process, capNetAdmin))) return failed('RTNETLINK answers: Operation not permitted')
    return isLink ? changeLink(verb, rest, process) : failed('RTNETLINK answers: Operation not supported')
  }
  if (isRoute && verb === 'get') return stdoutResult(`${rest[0]} via ${nodeAddressOf(podIp)} dev eth0 src ${podIp}\n`)
  if (isRoute) return stdoutResult(`default via ${nodeAddressOf(podIp)} dev eth0\n`)
  const formatInterface = (index: number, name: string, kind: string, address: string): string => {
    const family = address.includes(':') ? '6' : '4'
    const line = `    inet${family.replace('4', '')} ${address} scope ${name === 'lo' ? 'host' : 'global'} ${name}\n`
    if (!isLink && options.has('4', '6') && !options.has(family)) return ''
    if (options.has('o'))
      return isLink
        ? `${index}: ${name}: <UP,LOWER_UP> mtu 65536 state UP\\    link/${kind}\n`
        : `${index}: ${name}${line}`
    return `${index}: ${name}: <UP,LOWER_UP> mtu 65536 state UP\n    link/${kind}\n${isLink ? '' : line}`
  }
  const added = await listAddedInterfaces(process)
  const builtIn = [
    formatInterface(1, 'lo', 'loopback', '127.0.0.1/8'),
    formatInterface(2, 'eth0', 'ether', `${podIp}/${podIp.includes(':') ? 64 : 24}`)
  ]
  const dummies = added.map((name, at) => `${at + 3}: ${name}: <BROADCAST,NOARP> mtu 1500 state DOWN\n    link/ether\n`)
  const [device] = rest.filter(word => word !== 'dev')
  if (device !== undefined && ![...builtInInterfaces, ...added].includes(device))
    return failed(`ip: can't find device '${device}'`, 1)
  return stdoutResult(
    [...builtIn, ...dummies].filter(text => device === undefined || text.split(/:? +/)[1] === device).join('')
  )
}

const listAddedInterfaces = (process: Process): Promise<readonly string[]> =>
  process.fs.readdir(interfacesFolder).catch(() => [])

/** `ip link add [name] NAME type dummy`, `ip link del [dev] NAME`. */
async function changeLink(verb: string, args: readonly string[], process: Process): Promise<ProgramOutput> {
  const [name = '', ...rest] = args.filter((word, at) => at > 0 || !['dev', 'name', 'link'].includes(word))
  const exists = builtInInterfaces.includes(name) || (await listAddedInterfaces(process)).includes(name)
  if (verb === 'add' || verb === 'a') {
    if (exists) return failed('RTNETLINK answers: File exists')
    if (!/^[^\s/]{1,15}$/.test(name) || rest[rest.indexOf('type') + 1] !== 'dummy')
      return failed('RTNETLINK answers: Operation not supported')
    await process.fs.mkdir(`${interfacesFolder}/${name}`, { recursive: true })
    return stdoutResult()
  }
  if (!exists) return failed(`Cannot find device "${name}"`, 1)
  if (!verb.startsWith('d') || builtInInterfaces.includes(name))
    return failed('RTNETLINK answers: Operation not supported')
  await process.fs.rm(`${interfacesFolder}/${name}`, { recursive: true })
  return stdoutResult()
}
