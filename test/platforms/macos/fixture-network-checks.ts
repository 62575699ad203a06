// Checks a cluster's network as a user sees it, and prints one line for each check. The arguments are passed to
// `kabuki up`. It runs in a project that has kabuki and `network.yaml`, so it imports only Node's modules.

import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'

const checkMsMax = 60_000
const output = (file: string, ...args: string[]): string => {
  const { stdout, stderr } = spawnSync(file, args, { encoding: 'utf8' })
  return `${stdout}${stderr}`.trim()
}
const kabuki = (words: string): string => output('node_modules/.bin/kabuki', ...words.split(' '))
const kubectl = (words: string, ...more: string[]): string =>
  output('kubectl', '--kubeconfig=.kabuki/kubeconfig', ...words.split(' '), ...more)
const shell = (script: string, pod = 'client'): string => kubectl(`exec ${pod} -- sh -c`, script)
const get = (url: string, pod?: string, seconds = 3): string =>
  shell(`wget -T ${seconds} -qO- 'http://${url}' 2>/dev/null || echo failed`, pod)
const getFromHost = (url: string, seconds = 3): string =>
  output('curl', '-s', '--noproxy', '*', '-m', String(seconds), `http://${url}`) || 'failed'
const sendDatagram = (host: string, port: number): string =>
  shell(`echo clientip | nc -u -w 2 ${host} ${port} 2>/dev/null || echo failed`)

console.log(kabuki(['up --detach --image module=./pod.mjs', ...process.argv.slice(2)].join(' ')))
console.log(kabuki('image add program:1 -- node pod.mjs'), kubectl('apply -f network.yaml'))
console.log(kubectl('wait --for=condition=Ready pod --all --timeout=300s'))

const { items } = JSON.parse(kubectl('get pods,nodes,services,ingresses -o json'))
const find = (kind: string, name: string) => items.find(item => item.kind === kind && item.metadata.name === name)
const inUrl = (address: string): string => (address.includes(':') ? `[${address}]` : address)
const node = (name: string): string => inUrl(find('Node', name).status.addresses[0].address)
const balancer = (kind: string, name: string): string => inUrl(find(kind, name).status.loadBalancer.ingress[0].ip)
const farIps: string[] = find('Pod', 'far').status.podIPs.map(({ ip }) => inUrl(ip))
const names = new Map<string, string>([[balancer('Ingress', 'far'), 'ingress']])
for (const { metadata, status } of items)
  for (const { ip, address } of status.podIPs ?? status.addresses ?? []) names.set(inUrl(ip ?? address), metadata.name)

/** Returns where `kabuki status` says that the host reaches port 80 of an address. */
const movedPort = (address: string): string =>
  kabuki('status').split(`${address}:80 at `)[1]?.split(/[,\s]/)[0] ?? '127.0.0.1:1'
const farPort: string = find('Pod', 'far').metadata.annotations['kabuki.dev/port-8080']
const askModule = (query: string): string => getFromHost(`127.0.0.1:30082/?${query}`, 30)

/** An address in the result is replaced by the name of its pod or node. */
async function check(title: string, expected: string, observe: () => string): Promise<void> {
  for (const untilMs = performance.now() + checkMsMax; ; await sleep(1_000)) {
    const text = observe().replace(/:\d+$/, '')
    const found = names.get(text) ?? text
    if (found === expected) return console.log(`ok: ${title}`)
    if (performance.now() > untilMs)
      return console.log(`not ok: ${title}: expected ${expected}, but found ${JSON.stringify(found)}`)
  }
}

function replaceFault(words: string): void {
  console.log(kabuki('chaos heal --all'), kabuki(`chaos ${words}`))
}

await check('a server sees the address of a pod', 'client', () => get(`${farIps[0]}:8080/clientip`))
await check('a server sees the pod in the second IP family', 'client', () => get(`${farIps.at(-1)}:8080/clientip`))
await check('a Service preserves the address', 'client', () => get('far/clientip'))
await check('a UDP Service preserves the address', 'client', () => sendDatagram('far', 81))
await check('a hostPort preserves the address', 'client', () => get(`${node('worker-2')}:9090/clientip`))
await check('a pod reaches a NodePort', 'far', () => get(`${node('worker-3')}:30080/hostname`))
await check('a Local NodePort preserves the address', 'client', () => get(`${node('worker-2')}:30081/clientip`))
await check('a Local NodePort fails on another node', 'failed', () => get(`${node('worker-3')}:30081/clientip`))
await check('a Local Service works on the node of its pod', 'far', () => get('local/hostname', 'neighbour'))
await check('a Local Service fails on another node', 'failed', () => get('local/hostname'))
await check('session affinity keeps a client on one pod', '1', () =>
  shell('for i in $(seq 12); do wget -qO- http://sticky/hostname; echo; done | sort -u | grep -c ar')
)
await check('the backend of an Ingress sees the router', 'ingress', () => get(`${balancer('Ingress', 'far')}/clientip`))
await check('the Ingress forwards the address', 'client', () =>
  inUrl(get(`${balancer('Ingress', 'far')}/header?key=x-forwarded-for`))
)
await check('the Ingress is on port 50080', '50080', () => movedPort(balancer('Ingress', 'far')).split(':')[1])
await check('the host reaches the Ingress', 'far', () =>
  getFromHost(`${movedPort(balancer('Ingress', 'far'))}/hostname`)
)
await check('the host reaches a load balancer', 'far', () =>
  getFromHost(`${movedPort(balancer('Service', 'far'))}/hostname`)
)
await check('the host reaches a hostPort', 'far', () => getFromHost('127.0.0.1:9090/hostname'))
await check('a server sees the address of the host', '127.0.0.1', () => getFromHost(`${farPort}/clientip`))
await check('a pod reaches the API', 'ok', () =>
  shell('wget --no-check-certificate -qO- https://kubernetes/livez 2>/dev/null')
)
await check('a probe comes from the node', 'worker-1', () => kubectl('logs module --tail=1'))
await check('a module sees the address of a pod', 'client', () => get('module'))
await check('a module connects from its address', 'module', () => askModule('call=1'))
await check('a module opens more than 256 files', 'module', () => askModule('call=150'))
await check('a program connects from its address', 'program', () => get('program/?call=1'))

replaceFault('partition worker-3')
await check('the partition of an unrelated node has no effect', 'far', () => get('far/hostname'))
replaceFault('partition worker-1 worker-2')
await check('a partition between nodes applies to a Service', 'failed', () => get('far/hostname'))
replaceFault('partition pod/client pod/far')
await check('a partition between pods spares others', 'far', () => get('far/hostname', 'neighbour'))
await check('a partition between pods applies to a Service', 'failed', () => get('far/hostname'))
await check('a partition between pods applies to UDP', 'failed', () => sendDatagram('far', 81))
await check('a partition between pods applies to the Ingress', 'failed', () =>
  get(`${balancer('Ingress', 'far')}/hostname`)
)
replaceFault('partition pod/far')
await check('a partition applies to the host', 'failed', () => getFromHost(`${farPort}/hostname`))
kabuki('chaos heal --all')

kubectl('label pod far protected=true')
await check('a NetworkPolicy blocks a client of a Service', 'failed', () => get('far/hostname', 'neighbour'))
await check('a NetworkPolicy admits a client of a Service', 'far', () => get('far/hostname'))
await check('a NetworkPolicy admits a UDP client', 'client', () => sendDatagram('far', 81))
await check('a module resolves names', 'found', () => askModule('lookup=far'))
kubectl('label pod module client isolated=true')
await check('an egress policy blocks the lookups of a module', 'EAI_AGAIN', () => askModule('lookup=far'))
await check('an egress policy blocks the lookups of a pod', 'failed', () =>
  shell('nslookup far.default.svc.cluster.local >/dev/null 2>&1 || echo failed')
)

kabuki('chaos kill control-0/apiserver --for 5m')
await check('the second API server takes over', 'ok', () => kubectl('get --raw /livez'))
kabuki('chaos heal --all')
kabuki('chaos kill control-1/apiserver --for 5m')
await check('a restarted API server serves again', 'ok', () => kubectl('get --raw /livez'))
console.log(kabuki('status'), kabuki('down'))
