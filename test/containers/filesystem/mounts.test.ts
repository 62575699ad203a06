// Tests mount propagation and bind mounts between a node and its containers.

import t from 'tap'
import { FileTree } from '../../../lib/containers/filesystem/file-tree.js'
import { mountedAt, newDirectory, providedAt, viewOf } from '../../../lib/containers/filesystem/mount-points.js'
import { Mount, type Propagation } from '../../../lib/containers/filesystem/mounts.js'

const treeOf = (name?: string): FileTree => {
  const tree = new FileTree(1000, () => 0)
  if (name !== undefined) tree.enter(tree.root, name, tree.newFile({ uid: 0, gid: 0 }, 0o644))
  return tree
}
const filesystem = (name?: string) => ({ tree: treeOf(name), type: 'tmpfs', source: name ?? 'none' })
const paths = (top: Mount): string =>
  top
    .all()
    .map(([path, { filesystem }]) => `${path}=${filesystem.source}`)
    .join(' ')

/** Creates a node, and one container per propagation mode that mounts the node's /data at /v. */
function nodeWith(...modes: Propagation[]): { readonly node: Mount; readonly containers: readonly Mount[] } {
  const node = Mount.of(filesystem(), { isShared: true })
  providedAt(node, '/data/in', newDirectory)
  const containers = modes.map(propagation => {
    const top = Mount.of(filesystem())
    const spot = viewOf(node).spotOf('/data')
    if (spot !== undefined) mountedAt(Mount.copy(spot, { propagation }), top, '/v')
    return top
  })
  return { node, containers }
}

t.test("mounts and unmounts propagate according to each copy's propagation mode", async t => {
  const { node, containers } = nodeWith('private', 'slave', 'shared', 'shared')
  const [own, follower, equal, other] = containers as [Mount, Mount, Mount, Mount]
  const has = (name: string): string =>
    [node, ...containers].map((top, i) => (viewOf(top).nodeAt(`${i === 0 ? '/data' : '/v'}/in/${name}`) === undefined ? '-' : 'x')).join('')
  const begun: [by: Mount, at: string, name: string, seen: string][] = [
    [node, '/data/in', 'node', 'x-xxx'],
    [equal, '/v/in', 'equal', 'x-xxx'],
    [follower, '/v/in', 'follower', '--x--'],
    [own, '/v/in', 'own', '-x---']
  ]
  const made = begun.map(([by, at, name, seen]) => {
    const mount = Mount.of(filesystem(name))
    mountedAt(mount, by, at)
    t.equal(has(name), seen, name)
    return mount
  })
  t.equal(paths(other), '/=none /v=none /v/in=node /v/in=equal')
  made[1]?.unmount()
  t.equal(has('node'), 'x--xx', 'the underlying mount is visible again, except where another mount covers it')
  made[0]?.unmount()
  made[2]?.unmount()
  t.equal(has('equal'), '--x--', 'a propagated mount that has a submount is not unmounted')
})

t.test('a bind mount can include submounts or be read-only, and stops receiving mounts once released', async t => {
  const { node } = nodeWith()
  const deep = Mount.of(filesystem('deep'))
  mountedAt(deep, node, '/data/in')
  mountedAt(Mount.of(filesystem('beside')), node, '/data/beside')
  const spot = viewOf(node).spotOf('/data')
  if (spot === undefined) return t.fail('/data should exist')
  const copy = Mount.copy(spot, { isReadOnly: true, propagation: 'shared' })
  t.equal(paths(copy), '/=none /in=deep /beside=beside')
  t.strictSame([copy.isReadOnly, copy.path, viewOf(copy).spotOf('/in')?.mount.isReadOnly], [true, '/data', false])
  t.equal(paths(Mount.copy(spot, {}, false)), '/=none')
  t.equal(viewOf(Mount.copy(spot, { isDeeplyReadOnly: true })).spotOf('/in')?.mount.isReadOnly, true)
  copy.forget()
  mountedAt(Mount.of(filesystem('later')), node, '/data/later')
  t.notMatch(paths(copy), /later/)
  t.equal(viewOf(node).nodeAt('/data/in/deep')?.kind, 'file', 'releasing a copy does not affect the original mounts')
  mountedAt(Mount.of(filesystem()), node, '/data/in')
  t.throws(() => deep.unmount(), { code: 'EBUSY' })
  deep.unmount(true)
  t.equal(viewOf(node).nodeAt('/data/in/deep'), undefined)
})
