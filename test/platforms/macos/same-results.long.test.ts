// Checks that a cluster gives the same results in the imitation of macOS as on Linux.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { type EmulatedSystem, installCommand, runInProject } from '../user-project.js'
import { macos, unlessImitation } from './imitation.js'

const asOrdinaryUser = 'ip link set lo up; HOME=$PWD setpriv --reuid 501 --regid 20 --clear-groups "$@"; exit'
const linux: EmulatedSystem = {
  launcher: ['unshare', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'sh', '-ec', asOrdinaryUser, 'sh']
}
const fixture = (name: string): string => readFileSync(new URL(`fixture-${name}.js`, import.meta.url), 'utf8')
let installation: Promise<string> | undefined

async function run(system: EmulatedSystem, script: string, files = {}): Promise<string> {
  installation ??= runInProject(macos, `${installCommand} && pwd`)
  const project = (await installation).trim().split('\n').at(-1)
  return runInProject(system, `ln -s '${project}/node_modules' . || exit\n${script}`, files)
}

for (const [name, system] of Object.entries({ macOS: macos, Linux: linux }))
  t.test(`the network behaves as expected on ${name}`, unlessImitation, async t => {
    const checks = fixture('network-checks')
    const files = {
      'checks.mjs': checks,
      'pod.mjs': fixture('pod'),
      'network.yaml': readFileSync('test/platforms/macos/network.yaml', 'utf8')
    }
    const output = await run(
      system,
      'node checks.mjs --apiservers 2 --service-cluster-ip-range 10.96.0.0/16,fd00:10:96::/112',
      files
    )
    const expected = [...checks.matchAll(/await check\(\s*'(.+?)'/g)].map(([, title]) => `ok: ${title}`)
    t.strictSame(output.match(/^(not )?ok: .*/gm), expected, `all ${expected.length} checks pass`, { output })
    t.equal(output.includes('note: on this system'), system === macos, '`kabuki up` says what differs')
  })

t.test('kabuki leaves a port to a program that listens on all addresses', unlessImitation, async t => {
  const output = await run(
    { launcher: ['env', 'MACOS_WILDCARD_PORTS=6443,30080', ...macos.launcher] },
    `node -e "require('net').createServer(socket => socket.destroy()).listen(19999, '127.0.0.1', () => console.log('up'))" >listener.log &
    for second in $(seq 60); do grep -qs up listener.log && break; sleep 1; done
    npx kabuki up --detach --nodes 1 --stores 1
    npx kabuki kubectl create deployment web --image nginx
    npx kabuki kubectl create service nodeport web --tcp 80 --node-port 30080
    for second in $(seq 60); do npx kabuki status | grep '127.0.0.1:30080 at' && break; sleep 1; done
    npx kabuki down`
  )
  t.match(output, /https:\/\/127\.0\.0\.1:6444/)
  t.match(output, /127\.0\.0\.1:30080 at 127\.0\.0\.1:\d+/)
})

t.test('settled() waits for a program that computes without sending requests', unlessImitation, async t => {
  const files = {
    'busy.mjs':
      "console.log('started'); while (performance.now() < 15_000); console.log('finished'); setInterval(() => {}, 60_000)",
    'test.mjs': `import { startCluster } from 'kabuki'
      const cluster = await startCluster({ nodes: 0 })
      const program = await cluster.run(['sh', '-c', 'node busy.mjs; exit'])
      while (!program.log.includes('started')) await new Promise(resolve => setTimeout(resolve, 100))
      await cluster.settled({ timeoutMs: 120_000 })
      console.log(program.log)
      await cluster.stop()`
  }
  t.match(await run(macos, 'node test.mjs', files), /^finished$/m)
})

for (const [transport, listen, notice] of [
  ['TCP', "require('net').createServer().listen(8081, '127.0.0.1')", /listens on port 8081, so runs cannot overlap/],
  ['UDP', "require('dgram').createSocket('udp4').bind(8081, '127.0.0.1')", /needs a fixed port, so runs cannot overlap/]
] as const)
  t.test(`explore runs one operator at a time if it has a fixed ${transport} port`, unlessImitation, async t => {
    const script = `cp -r node_modules/kabuki/examples/explore/* .
      npx kabuki explore steps --crds crd.yaml --jobs 2 --patience 2s --plan 'kill:2-change:*configmaps*' -- node -r ./listen.cjs operator.mjs --mended`
    const output = await run(macos, script, { 'listen.cjs': listen })
    t.match(output, notice)
    t.match(output, /^passed: no findings/m)
  })
