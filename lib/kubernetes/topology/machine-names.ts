// Names the control plane's machines and the nodes of a pool, and decides which names a node may have.

import { isKabukiNodeName, isOfControlMachine, memberName, memberOf } from '../names/index.js'
import { dns1123SubdomainErrors, labelValueBytesMax } from '../object/index.js'

/** A machine's supervisor has the address `root/NAME`, as these actors and threads do. */
const namesOnRoot = [
  ...['root', 'cluster', 'main', 'control', 'fabric', 'dns', 'dashboard', 'history', 'shims'],
  ...['prober', 'flooder', 'api-rules', 'workload-clients', 'you']
]
/** The pages show these as machines outside the cluster, and as a lane for several machines. */
const namesOfPages = /^(client(-\d+)?|others)$/
/** These begin the other kinds of a fault's target. */
const targetWords = ['node', 'nodes', 'pod', 'pods', 'pool', 'zone', 'leader', 'follower']
/** A generated name is also the value of the hostname label, and must leave room for its number. */
const prefixLengthMax = labelValueBytesMax - '-node-999999'.length

export const controlMachineName = (index: number, member?: number): string => memberName(`control-${index}`, member)

/** Returns why no node of this kabuki process can have the name, if that is so. */
export function nodeNameError(name: string, member = 0): string | undefined {
  const quoted = JSON.stringify(name)
  if (dns1123SubdomainErrors(name).length > 0)
    return `${quoted} is not a valid node name: use a-z, 0-9, - and ., and begin and end with a letter or digit`
  if (isOfControlMachine(name) || namesOfPages.test(name) || namesOnRoot.includes(name) || targetWords.includes(name))
    return `a node cannot be called ${quoted}, because kabuki uses that name itself: give it another one`
  if (isKabukiNodeName(name) && memberOf(name) !== member)
    return `the name ${quoted} is reserved for a node of member ${memberOf(name)}: give the node another one`
  return undefined
}

/** Yields `POOL-1`, `POOL-2` and so on, beginning after the highest such name that is taken. */
export function* newNodeNames(pool: string, taken: Iterable<string>, member = 0): Generator<string, never> {
  const prefix = `${memberName(prefixOf(pool), member)}-`
  let number = 0
  for (const name of taken) {
    const suffix = name.startsWith(prefix) ? name.slice(prefix.length) : ''
    if (/^\d{1,6}$/.test(suffix)) number = Math.max(number, Number(suffix))
  }
  for (;;) yield `${prefix}${++number}`
}

/** A pool's name is a label's value, which allows more characters than a node's name. */
function prefixOf(pool: string): string {
  const words = pool.toLowerCase().match(/[a-z0-9]+/g) ?? ['node']
  const prefix = words.join('-').slice(0, prefixLengthMax)
  return nodeNameError(`${prefix}-1`) === undefined ? prefix : `${prefix}-node`
}
