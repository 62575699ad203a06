// FilePaths: where paths lead in filesystems that are mounted into each other, for a user with his rights.

import { type DirectoryNode, FileFault, type Inode, type Owner } from './file-tree.js'
import { Mount, type Spot } from './mounts.js'

export interface FileUser extends Owner {
  readonly groups: readonly number[]
}

/** Where a path leads. Without a node: nothing is there, but the directory that it would be in. */
export interface Place {
  readonly mount: Mount
  readonly node: Inode | undefined
  readonly parent: DirectoryNode | undefined // Undefined: something is mounted there.
  readonly name: string
  readonly path: string // Without links.
  readonly inner: string // The path below the mount.
}

/** What a process sees at some paths whatever is there. */
export type Lent = ReadonlyMap<string, Spot>

const linksMax = 40 // As Linux follows.
export const [readBit, writeBit, searchBit] = [4, 2, 1] as const

export class FilePaths {
  readonly root: Spot
  protected readonly lent: Lent
  protected readonly user: FileUser
  protected readonly isAdministrator: boolean
  /** The last that a call failed with: some of the shell's commands do not say it. */
  fault: FileFault | undefined

  constructor(root: Spot, user: FileUser, lent: Lent = new Map()) {
    this.root = Mount.top(root)
    this.lent = lent
    this.user = user
    this.isAdministrator = user.uid === 0
  }

  // Finding --------------------------------------------------------------------------------------------

  protected fail(code: string, what: string): never {
    this.fault = new FileFault(code, what)
    throw this.fault
  }

  protected may(node: Inode, bits: number): boolean {
    if (this.isAdministrator) return true
    const { uid, gid, groups } = this.user
    const shift = node.uid === uid ? 6 : node.gid === gid || groups.includes(node.gid) ? 3 : 0
    return ((node.mode >> shift) & bits) === bits
  }

  protected find(path: string, what: string, follow = true): Place {
    const left = path.split('/').reverse()
    let place = this.#top()
    let links = 0
    while (left.length > 0) {
      const name = left.pop() as string
      if (name === '' || name === '.') continue
      if (name === '..') {
        const up = place.path.slice(0, place.path.lastIndexOf('/')) || '/'
        place = up === '/' ? this.#top() : this.find(up, what)
        continue
      }
      const isLast = left.every(rest => rest === '' || rest === '.')
      place = this.#step(place, name, what)
      if (place.node === undefined) {
        if (isLast) return place
        this.fail('ENOENT', what)
      }
      // With a slash behind it a link is what it leads to.
      if (place.node.kind !== 'link' || (left.length === 0 && !follow)) continue
      if (++links > linksMax) this.fail('ELOOP', what)
      const { target } = place.node
      left.push(...target.split('/').reverse())
      const directory = place.path.slice(0, place.path.lastIndexOf('/'))
      place = target.startsWith('/') || directory === '' ? this.#top() : this.find(directory, what)
    }
    return place
  }

  #top(): Place {
    return { ...this.root, parent: undefined, name: '', path: '/' }
  }

  #step({ mount, node, path, inner }: Place, name: string, what: string): Place {
    if (node?.kind !== 'directory') this.fail('ENOTDIR', what)
    if (!this.may(node, searchBit)) this.fail('EACCES', what)
    const at = path === '/' ? `/${name}` : `${path}/${name}`
    const lent = this.lent.get(at)
    if (lent !== undefined) return { ...lent, parent: undefined, name, path: at }
    const entry = node.entries.get(name)
    const spot = entry && Mount.top({ mount, node: entry, inner: `${inner}/${name}` })
    if (spot !== undefined && spot.mount !== mount) return { ...spot, parent: undefined, name, path: at }
    return { mount, node: entry, parent: node, name, path: at, inner: `${inner}/${name}` }
  }

  protected existing(path: string, what: string, follow = true): Place & { readonly node: Inode } {
    const place = this.find(path, what, follow)
    if (place.node === undefined) this.fail('ENOENT', what)
    return place as Place & { readonly node: Inode }
  }

  /** Where a name can be given or taken. */
  protected writable({ mount, parent }: Place, what: string): DirectoryNode {
    if (parent === undefined) this.fail('EBUSY', what)
    if (mount.isReadOnly) this.fail('EROFS', what)
    if (!this.may(parent, writeBit | searchBit)) this.fail('EACCES', what)
    return parent
  }

  /** In a directory of others that is sticky, as /tmp, everybody removes his own. */
  protected removable(place: Place & { readonly node: Inode }, what: string): DirectoryNode {
    const parent = this.writable(place, what)
    const { uid } = this.user
    if ((parent.mode & 0o1000) !== 0 && !this.isAdministrator && place.node.uid !== uid && parent.uid !== uid) this.fail('EPERM', what)
    return parent
  }

  /** Who makes something owns it; its group is the directory's if that is setgid. */
  protected ownerIn({ mode, gid }: DirectoryNode): Owner {
    return { uid: this.user.uid, gid: (mode & 0o2000) === 0 ? this.user.gid : gid }
  }
}
