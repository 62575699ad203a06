// Parses `--pool NAME=NODES,key=value,…` into an entry of the option `pools`, which is validated as in an experiment.

import { InvalidArgumentError } from 'commander'
import { ConfigReader } from '../../../lib/kubernetes/object/index.js'
import { type ClusterConfig, readPools } from '../../../lib/kubernetes/topology/index.js'

type Pools = NonNullable<ClusterConfig['pools']>
type Pair = readonly [key: string, value: string]

const singleKeys = ['cpu', 'memory', 'pods', 'allocatable', 'boot-time']
const repeatableKeys = ['zone', 'label', 'taint', 'capacity']

export function parsePoolFlag(text: string, previous: Pools = {}): Pools {
  const [first = '', ...settings] = text.split(',')
  const [, name, count] = /^([^=]+)=(\d+)$/.exec(first) ?? []
  if (name === undefined) throw new InvalidArgumentError('a name and a number of nodes first, such as gpu=2,cpu=32')
  if (Object.hasOwn(previous, name)) throw new InvalidArgumentError(`each pool once, but ${name} is given twice`)
  const fields = new ConfigReader({ [name]: { nodes: Number(count), ...fieldsOf(settings.map(splitPair)) } })
  const pools = readPools(fields)
  if (fields.faults.length > 0) throw new InvalidArgumentError(`a valid pool (${fields.faults.join('; ')})`)
  return { ...previous, ...pools }
}

function splitPair(text: string): Pair {
  const at = text.indexOf('=')
  if (at < 0) throw new InvalidArgumentError(`key=value after each comma, such as gpu=2,zone=a,zone=b, not "${text}"`)
  return [text.slice(0, at), text.slice(at + 1)]
}

function fieldsOf(settings: readonly Pair[]): object {
  const byKey = Map.groupBy(settings, ([key]) => key)
  for (const [key, { length }] of byKey) {
    if (!singleKeys.includes(key) && !repeatableKeys.includes(key))
      throw new InvalidArgumentError(`the keys ${[...singleKeys, ...repeatableKeys].join(', ')}, not ${key}`)
    if (length > 1 && singleKeys.includes(key)) throw new InvalidArgumentError(`${key} once in a pool`)
  }
  const listOf = (key: string): string[] | undefined => byKey.get(key)?.map(([, value]) => value)
  const mapOf = (key: string): object | undefined =>
    byKey.has(key) ? Object.fromEntries(listOf(key)?.map(splitPair) ?? []) : undefined
  return {
    cpu: listOf('cpu')?.[0],
    memory: listOf('memory')?.[0],
    pods: listOf('pods')?.[0],
    allocatable: listOf('allocatable')?.[0],
    bootTime: listOf('boot-time')?.[0],
    zones: listOf('zone'),
    taints: listOf('taint'),
    labels: mapOf('label'),
    capacity: mapOf('capacity')
  }
}
