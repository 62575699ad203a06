// Parses an experiment's `workload`: the client image, the program or the commands that write and read, and how their
// history is checked.

import { type ConfigReader, isMap } from '../../../../kubernetes/object/index.js'
import { formatDuration } from '../../../../runtime/std/index.js'
import { type DataWorkload, withinMsDefault } from '../experiment.js'
import { readBoundsAt, readDuration, readRequiredText } from '../value-parsers.js'
import { tolerableAnomalies } from './checks/anomalies.js'

export const clientsMax = 20
const everyMsDefault = { commands: 250, program: 20 }
const everyMsMin = 20
const readEveryMsDefault = 2_000
/** A ConfigMap holds the files. */
const filesLengthMax = 512 << 10
const timeoutMsDefault = 5_000
/** A command must end before its request to the cluster times out. */
export const commandTimeoutMsMax = 50_000
const settleMsDefault = 10_000

const checkNames = { set: 'no acknowledged write is lost', register: 'reads and writes are linearizable' }

/** Returns the text of a file that the workload names. Throws an error with the reason if it cannot be read. */
export type TextLoader = (file: string) => string

export function readWorkload(fields: ConfigReader, loadText?: TextLoader): DataWorkload {
  const image = readRequiredText(fields, 'image', 'an image with `sh`, `sleep` and the client program')
  if (!fields.has('check')) fields.fault('check', 'is required: set or register')
  const check = fields.text('check', ['set', 'register']) === 'register' ? 'register' : 'set'
  const hasProgram = fields.has('client') || fields.names.includes('client')
  const consumes = check === 'set' && fields.flag('consumes', false)
  const tolerate = readTolerated(fields, check)
  const readCommand = (name: string, description: string): string => {
    if (!hasProgram) return readRequiredText(fields, name, description)
    if (fields.has(name)) fields.fault(name, 'cannot be combined with `client`, which performs all operations')
    return ''
  }
  const workload: DataWorkload = {
    path: fields.path,
    name:
      tolerate === undefined
        ? checkNames[check]
        : `the history has no anomaly${tolerate.length === 0 ? '' : ` except ${tolerate.join(', ')}`}`,
    image,
    check,
    tolerate,
    longestOutageMs: readBoundsAt(fields, 'longestOutage', readDuration),
    client: hasProgram ? readRequiredText(fields, 'client', 'a shell command that starts the client') : '',
    files: readFiles(fields, loadText),
    write: readCommand('write', 'a shell command that stores $VALUE'),
    read: readCommand('read', 'a shell command that prints what is stored'),
    setup: fields.text('setup'),
    clients: fields.has('clients') ? fields.whole('clients', 1, { min: 1, max: clientsMax }) : undefined,
    everyMs:
      readDuration(fields, 'every', hasProgram ? 0 : everyMsMin) ?? everyMsDefault[hasProgram ? 'program' : 'commands'],
    readEveryMs:
      check === 'set' && !consumes ? (readDuration(fields, 'readEvery', everyMsMin) ?? readEveryMsDefault) : 0,
    timeoutMs: readDuration(fields, 'timeout', 1) ?? timeoutMsDefault,
    withinMs: readDuration(fields, 'within', 1) ?? withinMsDefault,
    settleMs: check === 'set' ? (readDuration(fields, 'settle') ?? settleMsDefault) : 0,
    consumes,
    namespace: fields.text('namespace') || 'default',
    labels: readStringMap(fields.map('labels')),
    env: readEnv(fields)
  }
  if (workload.timeoutMs > commandTimeoutMsMax)
    fields.fault('timeout', `must be at most ${formatDuration(commandTimeoutMsMax)}`)
  fields.endWithChoices()
  return workload
}

function readTolerated(fields: ConfigReader, check: DataWorkload['check']): readonly string[] | undefined {
  if (!fields.has('tolerate') && fields.names.includes('tolerate'))
    fields.fault('tolerate', 'has no value: write [] to tolerate nothing')
  if (!fields.has('tolerate')) return undefined
  const [names, known]: [string[], readonly string[]] = [fields.texts('tolerate'), tolerableAnomalies[check]]
  for (const name of names)
    if (!known.includes(name))
      fields.fault('tolerate', `has ${JSON.stringify(name)}, but a ${check} can only tolerate ${known.join(', ')}`)
  return names
}

/** Reads a list of paths, or a map of names to their text. */
function readFiles(fields: ConfigReader, loadText: TextLoader | undefined): Record<string, string> {
  const load = (file: string): [string, string][] => {
    try {
      if (loadText === undefined) throw new Error('no file can be read here')
      return [[file.replace(/^.*[\\/]/, ''), loadText(file).replace(/\r\n?/g, '\n')]]
    } catch (error) {
      fields.fault('files', (error as Error).message)
      return []
    }
  }
  const files = isMap(fields.raw('files'))
    ? Object.entries(readStringMap(fields.map('files')))
    : fields.texts('files').flatMap(load)
  if (new Map(files).size < files.length)
    fields.fault('files', 'must have different names, because they are copied into one folder')
  for (const [name, text] of files) {
    if (!/^[\w.-]+$/.test(name))
      fields.fault('files', `${JSON.stringify(name)} needs a name of letters, digits, ".", "-" and "_"`)
    if (text.includes('\0')) fields.fault('files', `${name} is not text: put it into the image`)
  }
  if (files.reduce((sum, [, text]) => sum + text.length, 0) > filesLengthMax)
    fields.fault('files', `exceed ${filesLengthMax >> 10} KiB: put them into the image`)
  return Object.fromEntries(files)
}

const readStringMap = (fields: ConfigReader): Record<string, string> =>
  Object.fromEntries(fields.names.map(name => [name, fields.text(name)]))

/** Reads a map of names to values, or a container's `env` list, which the API validates. */
function readEnv(fields: ConfigReader): readonly object[] {
  const raw = fields.raw('env')
  if (Array.isArray(raw) && raw.every(isMap)) return raw
  return Object.entries(readStringMap(fields.map('env'))).map(([name, value]) => ({ name, value }))
}
