// Tests persistent volume claims through stops, kills and disk damage. The cluster runs as the user `nobody` if the
// test can switch users. These tests run only in `test:long`.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { command, run, TestCluster, until } from './cli-cluster-harness.js'

const nobody = 65_534

const claim = (name: string, more: object = {}): object => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, ...more }
})

const pod = (
  name: string,
  claimName: string,
  container: object = { image: 'busybox', command: ['sleep', 'infinity'] }
): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    containers: [{ name: 'c', volumeMounts: [{ name: 'd', mountPath: '/data' }], ...container }],
    volumes: [{ name: 'd', persistentVolumeClaim: { claimName } }]
  }
})

t.test(
  'persistent volume claims keep their data and report damage',
  { timeout: 900_000, skip: skipUnlessLong },
  async t => {
    const folder = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-claims-'))
    const [dataDir, module] = [path.join(folder, 'data'), path.join(folder, 'waits.mjs')]
    fs.writeFileSync(module, 'export default ({ signal }) => new Promise(end => signal.addEventListener("abort", end))')
    // The other user has to be able to run this Node, and to read this checkout.
    const canSwitch =
      (await run('setpriv', [`--reuid=${nobody}`, process.execPath, command, '--version'], { NODE_OPTIONS: '' }))
        .code === 0
    if (canSwitch) fs.chownSync(folder, nobody, nobody)
    const args = ['--nodes', '1', '--stores', '1', '--image', `example.com/waits=${module}`]
    const up = (): Promise<TestCluster> => TestCluster.up({ dataDir, args, ...(canSwitch && { uid: nobody }) })
    let cluster = await up()
    t.teardown(async () => {
      await cluster.end()
      fs.rmSync(folder, { recursive: true, force: true })
    })
    const apply = async (...items: object[]): Promise<void> => {
      fs.writeFileSync(path.join(folder, 'list.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
      await cluster.kubectlOk('apply', '-f', path.join(folder, 'list.json'))
    }
    const execInPod = async (name: string, script: string): Promise<string> => {
      await until(`${name} runs`, () => cluster.kubectlOk('exec', name, '--', 'echo', 'ok'))
      return cluster.kubectlOk('exec', name, '--', 'sh', '-ec', script)
    }
    const waitForEvent = (pattern: RegExp): Promise<boolean> =>
      until(String(pattern), async () => pattern.test(await cluster.kubectlOk('get', 'events')))
    const volumes = path.join(dataDir, 'disks/worker-1/volumes')
    const volumeFiles = (pattern: RegExp): string[] =>
      fs.readdirSync(volumes).flatMap(name => (pattern.test(name) ? path.join(volumes, name) : []))
    const restart = async (between: () => void, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> => {
      await cluster.end(signal)
      between()
      cluster = await up()
    }

    await apply(claim('d'), pod('db', 'd'))
    await execInPod(
      'db',
      'cd /data; echo 1 >a; chown 7:8 a; chmod 4040 a; mkdir -m 0 d; echo 2 >d/b; ln -s /etc/shadow l; sync'
    )
    const [directory = '', index = ''] = [...volumeFiles(/^pvc-/), ...volumeFiles(/^volume-/)]

    await t.test('written data survives killing the cluster', async t => {
      await restart(() => undefined, 'SIGKILL')
      t.equal(
        await execInPod('db', 'cd /data; stat -c "%a %u:%g" a d; cat a d/b; cat l || echo none'),
        '4040 7:8\n0 0:0\n1\n2\nnone\n'
      )
    })

    await t.test("a container that runs a JavaScript module shares a claim's files with another pod", async t => {
      await apply(pod('module', 'd', { image: 'example.com/waits' }))
      t.equal(await execInPod('module', 'cat /data/d/b; echo 3 >/data/c'), '2\n')
      t.equal(await execInPod('db', 'cat /data/c'), '3\n')
      t.ok(fs.existsSync(path.join(dataDir, 'scratch.tmp')))
      await cluster.end()
      t.notOk(fs.existsSync(path.join(dataDir, 'scratch.tmp')))
    })

    await t.test('a damaged claim is not mounted until it is repaired, and missing files are reported', async t => {
      const intactIndex = fs.readFileSync(index)
      await restart(() => fs.truncateSync(index, 1000))
      await waitForEvent(/FailedMount .* is damaged: it has 1000 bytes instead of/)
      t.not((await cluster.kubectl('exec', 'db', '--', 'true')).code, 0)
      t.not((await cluster.get('pod', 'db')).status.conditions.find(({ type }) => type === 'Ready').status, 'True')
      fs.rmSync(path.join(directory, 'd/b'))
      fs.writeFileSync(index, intactIndex)
      t.equal(await execInPod('db', 'stat -c %u /data/a'), '7\n')
      await waitForEvent(/VolumeDataMissing .* missing on the disk of worker-1: \/d\/b/)
    })

    await t.test("a volume's files are deleted with it, unless its reclaim policy is Retain", async t => {
      await apply(claim('kept'), pod('keeper', 'kept'))
      await execInPod('keeper', 'echo precious >/data/a')
      const { volumeName } = (await cluster.get('pvc', 'kept')).spec
      await cluster.kubectlOk('patch', 'pv', volumeName, '-p', '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}')
      const { claimRef: _, ...spec } = (await cluster.get('pv', volumeName)).spec
      await cluster.kubectlOk('delete', 'pod/keeper', 'pvc/kept', `pv/${volumeName}`)
      await cluster.kubectlOk('delete', 'pod/db', 'pod/module', 'pvc/d')
      await until(
        'the files of the unretained volume are deleted',
        async () => !fs.existsSync(directory) && !fs.existsSync(index)
      )
      const again = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'again' }, spec }
      await apply(again, claim('again', { volumeName: 'again' }), pod('heir', 'again'))
      t.equal(await execInPod('heir', 'cat /data/a'), 'precious\n')
    })
  }
)
