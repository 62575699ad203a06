// Mounts a pod's volumes in a node's namespaces, and prints what the node sees. It must run as root of a user
// namespace.

import * as fs from 'node:fs'
import { NodeNamespaces } from '../../../../lib/containers/runc/node/index.js'
import { type NodeMountNamespace, NodeVolumes } from '../../../../lib/containers/runc/volumes/index.js'
import type { Mount, VolumeFiles } from '../../../../lib/kubernetes/kubelet/index.js'

const dataDir = process.argv[2] as string
const node = await NodeNamespaces.open(`${dataDir}/node`)
let beforeMount = (): void => undefined
const watched: NodeMountNamespace = {
  pid: node.pid,
  path: node.path,
  ended: node.ended,
  runFolder: node.runFolder,
  scratchFolder: node.scratchFolder,
  toHostPath: inside => node.toHostPath(inside),
  run(argv) {
    beforeMount()
    return node.run(argv)
  }
}
const volumes = new NodeVolumes(watched, { dataDir, machine: 'worker-1' }, async () => undefined)
const pod = { uid: 'u' }
let containers = 0

async function sourcesOf(...specs: readonly (Partial<VolumeFiles> & Pick<Mount, 'subPath'>)[]): Promise<string[]> {
  const listed = specs.map((spec, index) => ({ name: 'u/a', of: String(index), files: {}, kept: true, ...spec }))
  const mounts = listed.map(({ name, of, at, subPath = at }) => ({
    path: `/${of}`,
    volume: name,
    of,
    ...(subPath && { subPath })
  }))
  const ociMounts = await volumes.prepareMounts(
    { id: String(++containers), name: 'main', pod, mounts, volumes: listed },
    async () => ''
  )
  return ociMounts.map(({ source }) => source)
}

const nodeVolume = { name: 'host', isNode: true, lasts: true, files: { '/etc/hostname': 'node', '/tmp/': '' } }
const [claim, part, memory, secret, hostname, tmp] = await sourcesOf(
  { name: 'host/claim', lasts: true },
  { name: 'host/claim', lasts: true, subPath: 'part' },
  { name: 'u/memory', filesystem: 'tmpfs', bytesMax: 8192 },
  { name: 'u/secret', kept: false, files: { key: 'word' } },
  { ...nodeVolume, at: '/etc/hostname' },
  { ...nodeVolume, at: '/tmp' }
)
const seen = await node.script(
  `echo kept >${part}/file; cat ${hostname}; ls ${tmp}; stat -fc ' %T' ${secret}; stat -fc '%T %b' ${memory}`
)

// Simulate a container that swaps in a symlink between the kubelet's check and the mount.
fs.mkdirSync(`${dataDir}/outside`)
beforeMount = () => {
  fs.rmdirSync(`${claim}/raced`)
  fs.symlinkSync(`${dataDir}/outside`, `${claim}/raced`)
}
const raced = await sourcesOf({ name: 'host/claim', lasts: true, subPath: 'raced' }).catch(error => error.message)

// Here the symlink reaches the same directory through another path, which might not be read-only.
beforeMount = () => {
  fs.renameSync(`${claim}/same`, `${dataDir}/same`)
  fs.symlinkSync(`${dataDir}/same`, `${claim}/same`)
}
const rerouted = await sourcesOf({ name: 'host/claim', lasts: true, subPath: 'same' }).catch(error => error.message)

await volumes.removePod(pod.uid)
const mountsLeft = (await node.run(['cat', '/proc/self/mounts'])).split('\n').filter(line => line.includes('/u/'))
const kept = fs.readFileSync(`${claim}/part/file`, 'utf8')
await volumes.removeVolume('host/claim')
console.log(JSON.stringify({ seen, raced, rerouted, mountsLeft, kept, isReclaimed: !fs.existsSync(claim as string) }))
node.close()
await node.ended
