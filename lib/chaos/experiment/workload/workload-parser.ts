// Parses an experiment's `workload`: the client image, the commands that write and read, and how their history is checked.

import { type ConfigReader, isMap } from '../../../kubernetes/object/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { type DataWorkload, withinMsDefault } from '../experiment.js'
import { readDuration, readRequiredText } from '../value-parsers.js'

export const clientsMax = 20
const everyMsDefault = 250
const everyMsMin = 20
const timeoutMsDefault = 5_000
/** A command must end before its request to the cluster times out. */
export const commandTimeoutMsMax = 50_000
const settleMsDefault = 10_000

const checkNames = { set: 'no acknowledged write is lost', register: 'reads and writes are linearizable' }

export function readWorkload(fields: ConfigReader): DataWorkload {
  const image = readRequiredText(fields, 'image', 'an image with `sh`, `sleep` and the client program')
  if (!fields.has('check')) fields.fault('check', 'is required: set or register')
  const check = fields.text('check', ['set', 'register']) === 'register' ? 'register' : 'set'
  const workload: DataWorkload = {
    path: fields.path,
    name: checkNames[check],
    image,
    check,
    write: readRequiredText(fields, 'write', 'a shell command that stores $VALUE'),
    read: readRequiredText(fields, 'read', 'a shell command that prints what is stored'),
    setup: fields.text('setup'),
    clients: fields.has('clients') ? fields.whole('clients', 1, { min: 1, max: clientsMax }) : undefined,
    everyMs: readDuration(fields, 'every', everyMsMin) ?? everyMsDefault,
    timeoutMs: readDuration(fields, 'timeout', 1) ?? timeoutMsDefault,
    withinMs: readDuration(fields, 'within', 1) ?? withinMsDefault,
    settleMs: check === 'set' ? (readDuration(fields, 'settle') ?? settleMsDefault) : 0,
    consumes: check === 'set' && fields.flag('consumes', false),
    namespace: fields.text('namespace') || 'default',
    labels: readStringMap(fields.map('labels')),
    env: readEnv(fields)
  }
  if (workload.timeoutMs > commandTimeoutMsMax) fields.fault('timeout', `must be at most ${formatDuration(commandTimeoutMsMax)}`)
  fields.endWithChoices()
  return workload
}

const readStringMap = (fields: ConfigReader): Record<string, string> =>
  Object.fromEntries(fields.names.map(name => [name, fields.text(name)]))

/** Reads a map of names to values, or a container's `env` list, which the API validates. */
function readEnv(fields: ConfigReader): readonly object[] {
  const raw = fields.raw('env')
  if (Array.isArray(raw) && raw.every(isMap)) return raw
  return Object.entries(readStringMap(fields.map('env'))).map(([name, value]) => ({ name, value }))
}
