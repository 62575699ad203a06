// Mixes writes to volumes with restores, undos, restarts and the removal of nodes, in a seeded order. A model knows
// which files must exist: all, except those of a claim that was deleted under the reclaim policy Delete.

import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { integerBelow, pick, type Random, seededRandom } from '../../lib/runtime/std/index.js'
import { isLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { TestCluster, until } from './cli-cluster-harness.js'

interface Volume {
  readonly claim: string
  readonly node: string
  readonly policy: 'Delete' | 'Retain'
  /** The files that the rule keeps. Each holds its own name. */
  files: string[]
  /** A backup in which the claim is bound. */
  backup?: Backup
}

interface Backup {
  readonly file: string
  readonly bound: readonly Volume[]
}

const seeds = isLong ? [1, 2, 3, 4, 5, 6] : [1]
const roundCount = isLong ? 3 : 1
const removable = 'worker-2'
const nodes = ['worker-1', removable]
const bumpStep = 1_000_000

class Run {
  readonly #random: Random
  readonly #folder: string
  readonly #dataDir: string
  readonly #volumes: Volume[] = []
  readonly #hostPathFiles: { node: string; file: string }[] = []
  readonly #backups: Backup[] = []
  cluster!: TestCluster
  #bound: readonly Volume[] = []
  #running = nodes
  #count = 0

  constructor(seed: number, folder: string) {
    this.#random = seededRandom(seed)
    this.#folder = folder
    this.#dataDir = path.join(folder, 'data')
  }

  async start(): Promise<void> {
    await this.#up(nodes.length)
    await until('pods can be created', () => this.cluster.kubectlOk('get', 'sa', 'default'))
    const classes = ['Delete', 'Retain'].map(reclaimPolicy => ({
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: reclaimPolicy.toLowerCase() },
      provisioner: 'rancher.io/local-path',
      reclaimPolicy
    }))
    await this.#create(...classes)
    await this.#save()
    await this.#addVolume('Delete', 'worker-1')
    await this.#addVolume('Retain', removable)
  }

  /** Returns every step once, in a random order. */
  shuffledSteps(): [string, () => Promise<unknown>][] {
    const steps = Object.entries({
      write: async () => this.#write(await this.#pickUsable()),
      'delete a claim': () => this.#deleteClaim(),
      'delete a claim while its kubelet is down': () => this.#deleteClaim({ isKubeletDown: true }),
      'delete a bound volume by force': () => this.#forceDeleteVolume(),
      restore: () => this.#restore(pick(this.#random, this.#backups)),
      'restore and undo': async () => this.#restore(await this.#restore(this.#backups[0])),
      restart: () => this.#restart(),
      'remove a node': () => this.#removeNode()
    })
    const shuffled: typeof steps = []
    while (steps.length > 0) shuffled.push(...steps.splice(integerBelow(this.#random, steps.length), 1))
    return shuffled
  }

  missingFiles(): string[] {
    const claimed = this.#volumes.flatMap(({ node, files }) => files.map(file => ({ node, file })))
    return [...claimed, ...this.#hostPathFiles]
      .filter(({ node, file }) => this.#find(node, file) === undefined)
      .map(({ file }) => file)
  }

  /** Brings each claim back, and returns what its pod reads beside what it must read. */
  async readAll(): Promise<[found: string[], expected: string[]]> {
    const found: string[] = []
    const kept = this.#volumes.filter(({ files }) => files.length > 0).toReversed()
    for (const volume of kept) {
      if (!this.#bound.includes(volume)) await this.#restore(volume.backup as Backup)
      await this.#startNodes()
      const text = await this.#exec(volume, `cd /data; cat ${volume.files.join(' ')}`)
      found.push(...text.trim().split('\n'))
    }
    return [found, kept.flatMap(({ files }) => files)]
  }

  #find(node: string, file: string): string | undefined {
    const [found] = fs.globSync(`disks/${node}/volumes/**/${file}`, { cwd: this.#dataDir })
    const place = found && path.join(this.#dataDir, found)
    return place && fs.readFileSync(place, 'utf8') === `${file}\n` ? place : undefined
  }

  #requireMention(output: string, place: string): void {
    if (!output.includes(place)) throw new Error(`the output does not mention ${place}:\n${output}`)
  }

  async #up(nodeCount: number): Promise<void> {
    this.cluster = await TestCluster.up({ dataDir: this.#dataDir, args: ['--stores', '1', '--nodes', `${nodeCount}`] })
    const { actors } = await this.cluster.status()
    this.#running = nodes.filter(node => actors.some(({ address }) => address === `${node}/kubelet`))
  }

  async #create(...items: object[]): Promise<void> {
    const file = path.join(this.#folder, 'objects.json')
    fs.writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
    await this.cluster.kubectlOk('create', '-f', file)
  }

  async #addVolume(policy: Volume['policy'], node: string): Promise<Volume> {
    const volume: Volume = { claim: `claim-${this.#count++}`, node, policy, files: [] }
    const storageClassName = policy.toLowerCase()
    await this.#create({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: volume.claim, annotations: { 'volume.kubernetes.io/selected-node': node } },
      spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    })
    this.#volumes.push(volume)
    this.#bound = [...this.#bound, volume]
    await this.#write(volume)
    volume.backup = await this.#save()
    return volume
  }

  /** Returns a bound volume with files on a running node, and adds one if there is none. */
  async #pickUsable(policy = pick(this.#random, ['Delete', 'Retain'] as const)): Promise<Volume> {
    const usable = this.#bound.filter(
      volume => volume.policy === policy && volume.files.length > 0 && this.#running.includes(volume.node)
    )
    return usable.length > 0 ? pick(this.#random, usable) : this.#addVolume(policy, pick(this.#random, this.#running))
  }

  /** The pod keeps running, so that later steps hit a volume that is in use. */
  async #exec({ claim, node }: Volume, script: string): Promise<string> {
    const name = `pod-${this.#count++}`
    const volumeMounts = ['data', 'host'].map(name => ({ name, mountPath: `/${name}` }))
    await this.#create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, labels: { claim } },
      spec: {
        nodeName: node,
        terminationGracePeriodSeconds: 0,
        tolerations: [{ operator: 'Exists' }],
        containers: [{ name: 'c', image: 'busybox', command: ['sleep', 'infinity'], volumeMounts }],
        volumes: [
          { name: 'data', persistentVolumeClaim: { claimName: claim } },
          { name: 'host', hostPath: { path: '/shared', type: 'DirectoryOrCreate' } }
        ]
      }
    })
    await this.cluster.kubectlOk('wait', '--for=condition=Ready', `pod/${name}`)
    return until(`${name} runs ${script}`, () => this.cluster.kubectlOk('exec', name, '--', 'sh', '-ec', script))
  }

  async #write(volume: Volume): Promise<void> {
    const file = `file-${this.#count++}`
    const hostFile = `file-${this.#count++}`
    await this.#exec(volume, `echo ${file} >/data/${file}; echo ${hostFile} >/host/${hostFile}; sync; echo done`)
    volume.files.push(file)
    this.#hostPathFiles.push({ node: volume.node, file: hostFile })
  }

  async #volumeNameOf({ claim }: Volume): Promise<string> {
    return (await this.cluster.get('pvc', claim)).spec.volumeName
  }

  async #deleteClaimObject(volume: Volume): Promise<void> {
    await this.cluster.kubectlOk('delete', 'pods', '-l', `claim=${volume.claim}`, '--force')
    await this.cluster.kubectlOk('delete', 'pvc', volume.claim)
    this.#bound = this.#bound.filter(other => other !== volume)
  }

  async #deleteClaim({ isKubeletDown = false } = {}): Promise<void> {
    const volume = await this.#pickUsable(isKubeletDown ? 'Delete' : undefined)
    const name = await this.#volumeNameOf(volume)
    const kubelet = `${volume.node}/kubelet`
    if (isKubeletDown) await this.cluster.kabukiOk('chaos', 'kill', kubelet, '--stay-down')
    await this.#deleteClaimObject(volume)
    if (volume.policy === 'Retain') return void (await this.cluster.kubectlOk('delete', 'pv', name))
    await until(`${name} is deleted`, async () =>
      /NotFound/.test((await this.cluster.kubectl('get', 'pv', name)).stderr)
    )
    if (isKubeletDown) await this.cluster.kabukiOk('chaos', 'resume', kubelet)
    const files = volume.files.splice(0)
    await until(`the files of ${volume.claim} are deleted`, async () => {
      const { annotations } = (await this.cluster.get('node', volume.node)).metadata
      const isPending = Object.keys(annotations).some(key => key.includes('delete-volume'))
      return !isPending && files.every(file => this.#find(volume.node, file) === undefined)
    })
  }

  /** The volume is never released, so its policy does not apply. */
  async #forceDeleteVolume(): Promise<void> {
    const volume = await this.#pickUsable('Delete')
    const name = await this.#volumeNameOf(volume)
    await this.cluster.kubectlOk('delete', 'pv', name, '--wait=false')
    await this.cluster.kubectlOk('patch', 'pv', name, '--type=merge', '-p', '{"metadata":{"finalizers":null}}')
    await this.#deleteClaimObject(volume)
  }

  async #save(): Promise<Backup> {
    const backup = { file: path.join(this.#folder, `backup-${this.#count++}`), bound: this.#bound }
    await this.cluster.kabukiOk('store', 'save', backup.file)
    this.#backups.push(backup)
    return backup
  }

  /** Returns the backup that undoes the restore. */
  async #restore({ file, bound }: Backup): Promise<Backup> {
    // A backup may have a bump of its own, so the new one must exceed the present revision.
    const { resourceVersion } = JSON.parse(await this.cluster.kubectlOk('get', '--raw', '/api/v1/namespaces')).metadata
    const bump = [`--bump-revision=${Number(resourceVersion) + bumpStep}`, '--mark-compacted']
    const output = await this.cluster.kabukiOk('store', 'restore', file, '--live', ...bump)
    const undo = { file: /\S+before-restore-\S+\.db/.exec(output)?.[0] as string, bound: this.#bound }
    this.#bound = bound
    await this.#awaitKubelets()
    for (const { node, files } of undo.bound.filter(volume => !bound.includes(volume) && volume.files.length > 0)) {
      const place = this.#find(node, files[0])
      if (place !== undefined) this.#requireMention(output, path.dirname(place))
    }
    return undo
  }

  /** Waits until the kubelets have cleaned up after the pods that a restore has removed. */
  async #awaitKubelets(): Promise<void> {
    for (const node of this.#running) {
      // Only a kubelet's start registers a Node that the backup lacks.
      const { stderr } = await this.cluster.kubectl('get', 'node', node)
      if (/NotFound/.test(stderr)) await this.cluster.kabukiOk('chaos', 'kill', `${node}/kubelet`)
    }
    await until('the kubelets have removed the lost pods', async () => {
      const uids = (await this.cluster.get('pods')).items.map(({ metadata }) => metadata.uid)
      const folders = fs.globSync(
        this.#running.map(node => `disks/${node}/pods/*`),
        { cwd: this.#dataDir }
      )
      return folders.every(folder => uids.includes(path.basename(folder)))
    })
  }

  async #restart(): Promise<void> {
    await this.cluster.end(pick(this.#random, ['SIGTERM', 'SIGKILL'] as const))
    await this.#up(pick(this.#random, [1, 2]))
    if (!this.#running.includes(removable)) this.#requireMention(this.cluster.output, this.#removableFolder)
  }

  get #removableFolder(): string {
    return path.join(this.#dataDir, 'disks', removable, 'volumes')
  }

  async #removeNode(): Promise<void> {
    await this.#startNodes()
    await until(`${removable} is registered`, () => this.cluster.kubectlOk('get', 'node', removable))
    this.#requireMention(await this.cluster.kabukiOk('node', 'remove', removable), this.#removableFolder)
    this.#running = nodes.filter(node => node !== removable)
  }

  async #startNodes(): Promise<void> {
    if (this.#running.includes(removable)) return
    await this.cluster.kubectlOk('delete', 'node', removable, '--ignore-not-found')
    await this.cluster.kabukiOk('node', 'add', removable)
    this.#running = nodes
  }
}

for (const seed of seeds)
  t.test(`only the reclaim policy Delete removes a volume's files (seed ${seed})`, async t => {
    const run = new Run(seed, testdir(t))
    t.teardown(() => run.cluster?.end('SIGKILL'))
    await run.start()
    for (let round = 0; round < roundCount; round++)
      for (const [name, step] of run.shuffledSteps()) {
        await step()
        t.strictSame(run.missingFiles(), [], `no file is missing after: ${name}`)
      }
    const [found, expected] = await run.readAll()
    t.ok(expected.length > 0, 'the run has files to read')
    t.strictSame(found, expected, 'pods read every file that was kept')
  })

t.test('reset() applies the reclaim policy to the volumes that it removes', async t => {
  const cluster = await startCluster({ nodes: 1 })
  t.teardown(() => cluster.stop())
  const directories = () => fs.globSync('disks/worker-1/volumes/pvc-*', { cwd: cluster.dataDir })
  for (const reclaimPolicy of ['Retain', 'Delete']) {
    const name = reclaimPolicy.toLowerCase()
    const metadata = { name }
    const provisioner = 'rancher.io/local-path'
    const resources = { requests: { storage: '1Gi' } }
    const claim = { storageClassName: name, accessModes: ['ReadWriteOnce'], resources }
    const containers = [{ name: 'c', image: 'nginx', volumeMounts: [{ name: 'data', mountPath: '/data' }] }]
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: name } }]
    const isRunning = pod => pod.metadata.name === name && pod.status.phase === 'Running'
    const { client } = cluster
    await client.create({ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata, provisioner, reclaimPolicy })
    await client.create({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim })
    await client.create({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers, volumes } })
    await until(`${name} runs`, async () => (await client.list('v1', 'Pod')).some(isRunning))
  }
  t.equal(directories().length, 2)
  await cluster.reset()
  await until('a volume is deleted', async () => directories().length < 2)
  t.match(directories().join(), /^[^,]*_default_retain-\w+$/)
})
