// Tests mount propagation and bind mounts between a node and its containers.

import t from 'tap'
import { FileTree } from '../../../../lib/containers/filesystem/in-memory-filesystem.js'
import {
  ensurePath,
  mountAtPath,
  newDirectory,
  rootViewOf
} from '../../../../lib/containers/filesystem/mount-points.js'
import { Mount, type Propagation } from '../../../../lib/containers/filesystem/mounts.js'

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
  ensurePath(node, '/data/in', newDirectory)
  const containers = modes.map(propagation => {
    const top = Mount.of(filesystem())
    const location = rootViewOf(node).locate('/data')
    if (location !== undefined) mountAtPath(Mount.copy(location, { propagation }), top, '/v')
    return top
  })
  return { node, containers }
}

t.test("mounts and unmounts propagate according to each bind mount's propagation mode", async t => {
  const { node, containers } = nodeWith('private', 'slave', 'shared', 'shared')
  const [privateCopy, slave, peer, other] = containers as [Mount, Mount, Mount, Mount]
  const visibility = (name: string): string =>
    [node, ...containers]
      .map((top, i) => (rootViewOf(top).nodeAt(`${i === 0 ? '/data' : '/v'}/in/${name}`) === undefined ? '-' : 'x'))
      .join('')
  const cases: [by: Mount, at: string, name: string, seen: string][] = [
    [node, '/data/in', 'node', 'x-xxx'],
    [peer, '/v/in', 'equal', 'x-xxx'],
    [slave, '/v/in', 'follower', '--x--'],
    [privateCopy, '/v/in', 'own', '-x---']
  ]
  const mounts = cases.map(([by, at, name, expected]) => {
    const mount = Mount.of(filesystem(name))
    mountAtPath(mount, by, at)
    t.equal(visibility(name), expected, name)
    return mount
  })
  t.equal(paths(other), '/=none /v=none /v/in=node /v/in=equal')
  mounts[1]?.unmount()
  t.equal(visibility('node'), 'x--xx', 'the underlying mount is visible again, except where another mount covers it')
  mounts[0]?.unmount()
  mounts[2]?.unmount()
  t.equal(visibility('equal'), '--x--', 'a propagated mount that has a submount is not unmounted')
})

t.test('a bind mount can include submounts, be read-only and stop its propagation', async t => {
  const { node } = nodeWith()
  const deep = Mount.of(filesystem('deep'))
  mountAtPath(deep, node, '/data/in')
  mountAtPath(Mount.of(filesystem('beside')), node, '/data/beside')
  const location = rootViewOf(node).locate('/data')
  if (location === undefined) return t.fail('/data should exist')
  const copy = Mount.copy(location, { isReadOnly: true, propagation: 'shared' })
  t.equal(paths(copy), '/=none /in=deep /beside=beside')
  t.strictSame([copy.isReadOnly, copy.path, rootViewOf(copy).locate('/in')?.mount.isReadOnly], [true, '/data', false])
  t.equal(paths(Mount.copy(location, {}, false)), '/=none')
  t.equal(rootViewOf(Mount.copy(location, { isDeeplyReadOnly: true })).locate('/in')?.mount.isReadOnly, true)
  copy.stopPropagation()
  mountAtPath(Mount.of(filesystem('later')), node, '/data/later')
  t.notMatch(paths(copy), /later/)
  t.equal(
    rootViewOf(node).nodeAt('/data/in/deep')?.kind,
    'file',
    'releasing a copy does not affect the original mounts'
  )
  mountAtPath(Mount.of(filesystem()), node, '/data/in')
  t.throws(() => deep.unmount(), { code: 'EBUSY' })
  deep.unmount(true)
  t.equal(rootViewOf(node).nodeAt('/data/in/deep'), undefined)
})
