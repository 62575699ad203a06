// Connects pods to the outside network. slirp4netns or pasta turns their packets into connections from the host.
//
// The tap device is in an intermediate namespace, because a `hostNetwork` pod could change routes or forge packets in
// the cluster's. There the kernel drops packets to loopback, and routes reject the host's other addresses and
// link-local ones, where clouds serve credentials.
//
//   cluster: tap0 ── veth ── gateway: out0 ── slirp4netns ── host
//
// Its processes exit with this one, because each reads a pipe from it.

import { type ChildProcess, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import { findTool, withSystemPath } from '../../../io/namespace/node/index.js'

/**
 * The default subnet of slirp4netns, where .2 is the gateway and .3 is the host's name server. The veth pair uses
 * addresses at the end of the range.
 */
const slirpSubnet = '10.0.2'
const [gatewayEnd, clusterEnd] = [`${slirpSubnet}.249`, `${slirpSubnet}.250`]
const mtu = 65_520
const tun = '/dev/net/tun'
const addressPollIntervalMs = 5_000
const stderrCharactersMax = 1024

/**
 * The script that sets up the gateway namespace. It finally execs `ip`, which reads more routes from stdin and keeps
 * the namespace alive.
 */
const gatewayScript = (clusterPid: number): string => `set -e
echo 1 >/proc/sys/net/ipv4/ip_forward
nft 'table ip gateway { chain out { type nat hook postrouting priority 100; oifname "out0" masquerade; }; }'
ip -batch - <<END
link add in0 mtu ${mtu} type veth peer name tap0 mtu ${mtu} netns ${clusterPid}
address add ${gatewayEnd}/30 dev in0
link set in0 up
route add unreachable default metric 4096
route add prohibit 169.254.0.0/16
${hostAddresses()
  .map(address => prohibitRouteCommand('add', address))
  .join('')}END
nsenter --target ${clusterPid} --net ip -batch - <<END
address add ${clusterEnd}/30 dev tap0
link set tap0 up
route add default via ${gatewayEnd}
END
echo ready
exec ip -force -batch -`

/** The shell command for each supported tool. Each command runs until its stdin closes. */
const egressCommands: Readonly<Record<string, (gateway: number) => string>> = {
  slirp4netns: gateway =>
    `exec slirp4netns --configure --mtu=${mtu} --disable-host-loopback --exit-fd=0 --ready-fd=3 ${gateway} out0 3>&1 >&2`,
  pasta:
    gateway => `pasta --foreground --quiet --runas ${process.getuid?.()}:${process.getgid?.()} --config-net --ipv4-only --mtu ${mtu} \
--ns-ifname out0 --address ${slirpSubnet}.100 --netmask 24 --gateway ${slirpSubnet}.2 --no-map-gw --dns-forward ${slirpSubnet}.3 \
--tcp-ports none --udp-ports none --tcp-ns none --udp-ns none ${gateway} >&2 &
pasta=$!; exec 3<&0
{ read -r _ <&3; kill $pasta; } >&- 2>&- &
until grep -q '^out0.00000000' /proc/${gateway}/net/route; do kill -0 $pasta 2>&- || exit; sleep 0.05; done
echo ready; wait $pasta`
}

/**
 * Starts the gateway. `clusterPid` is the PID of the inner process. Rejects with an error that says what to install or
 * do.
 */
export async function openGateway(clusterPid: number): Promise<void> {
  const [, command] = Object.entries(egressCommands).find(([tool]) => findTool(tool) !== undefined) ?? []
  if (command === undefined) throw new Error('install slirp4netns or pasta')
  await fs.promises.access(tun, fs.constants.R_OK | fs.constants.W_OK).catch(() => {
    throw new Error(
      `this user cannot open ${tun}: run \`sudo modprobe tun; sudo chmod 666 ${tun}\`, or give the container \`--device ${tun}\``
    )
  })
  let blockedAddresses = hostAddresses()
  const enter = ['--target', String(clusterPid), '--user', '--preserve-credentials']
  const gateway = await spawnUntilReady('nsenter', [
    ...enter,
    'unshare',
    '--net',
    '/bin/sh',
    '-c',
    gatewayScript(clusterPid)
  ])
  await spawnUntilReady('/bin/sh', ['-c', command(gateway.pid as number)]).catch(error => {
    gateway.stdin?.end()
    throw error
  })
  setInterval(() => {
    const currentAddresses = hostAddresses()
    for (const address of currentAddresses)
      if (!blockedAddresses.includes(address)) gateway.stdin?.write(prohibitRouteCommand('add', address))
    for (const address of blockedAddresses)
      if (!currentAddresses.includes(address)) gateway.stdin?.write(prohibitRouteCommand('del', address))
    blockedAddresses = currentAddresses
  }, addressPollIntervalMs).unref()
}

/**
 * Returns shell commands that replace /etc/resolv.conf in the cluster's mount namespace. Modules and programs use the
 * host's resolver configuration, but cannot reach a name server on the host's loopback, such as systemd's.
 */
export function resolverScript(): string {
  const file = '/etc/resolv.conf'
  if (!fs.existsSync(file) || !/^nameserver\s+(127\.|::1)/m.test(fs.readFileSync(file, 'latin1'))) return ''
  const write = `{ echo nameserver ${slirpSubnet}.3; sed /^nameserver/d ${file}; } >"$copy"`
  return `copy=$(mktemp) && ${write} && mount --bind "$copy" ${file} || true; rm -f "$copy"`
}

const prohibitRouteCommand = (verb: 'add' | 'del', address: string): string => `route ${verb} prohibit ${address}\n`

/**
 * Spawns a program and resolves when it first writes to stdout. If stdout closes before that, this rejects with the
 * program's stderr.
 */
function spawnUntilReady(program: string, args: readonly string[]): Promise<ChildProcess> {
  const child = spawn(program, args, { env: withSystemPath(process.env), detached: true })
  let stderr = ''
  child.stdin.on('error', () => undefined)
  child.stderr.setEncoding('utf8').on('data', text => {
    stderr = (stderr + text).slice(-stderrCharactersMax)
  })
  return new Promise((resolve, reject) => {
    const giveUp = (): void => void child.stdin.end()
    child.stdout.once('end', giveUp).once('data', () => {
      child.stdout.off('end', giveUp)
      resolve(child)
    })
    child.on('error', reject).on('close', () => reject(new Error(stderr.trim().replaceAll('\n', '; '))))
  })
}

/**
 * Reads the host's addresses from the kernel's table of local routes. Node omits interfaces without a carrier, such as
 * an idle `docker0`.
 */
function hostAddresses(): readonly string[] {
  const trie = fs.readFileSync('/proc/net/fib_trie', 'latin1')
  const local = [...trie.matchAll(/-- ([\d.]+)\n(?: +\/.*\n)*? +\/(\d+) host LOCAL/g)].map(
    ([, address, bits]) => `${address}/${bits}`
  )
  return [...new Set(local)].filter(range => !range.startsWith('127.') && !range.startsWith(`${slirpSubnet}.`))
}
