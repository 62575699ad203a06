// Parses the step `store`. Its operations and their fields have the names of the subcommands and flags of
// `kabuki store`.

import { type ConfigReader, isMap } from '../../../kubernetes/object/index.js'
import {
  backupsMax,
  bumpRevisionMax,
  checkBump,
  newMembersMax,
  type StoreOperation,
  toMemberAddress
} from '../../../store/operations/index.js'
import { type Experiment, flattenSteps } from './experiment.js'
import { readRequiredText } from './value-parsers.js'

const readers: Readonly<Record<string, (fields: ConfigReader) => StoreOperation>> = {
  add: fields => ({ action: 'add', address: readMember(fields, 'add'), isLearner: fields.flag('learner', false) }),
  remove: fields => ({ action: 'remove', address: readMember(fields, 'remove') }),
  replace: readReplacement,
  save: fields => ({ action: 'save', backup: readRequiredText(fields, 'save', 'a name for the backup') }),
  restore: readRestore
}

export function readStoreOperation(step: ConfigReader): StoreOperation | undefined {
  const fields = isMap(step.raw('store')) ? step.map('store') : undefined
  const [reader, other] = Object.entries(readers).filter(([name]) => fields?.names.includes(name))
  if (fields === undefined || reader === undefined || other !== undefined) {
    step.fault('store', `needs exactly one of ${Object.keys(readers).join(', ')}, such as { remove: control-1 }`)
    return undefined
  }
  const [, read] = reader
  const operation = read(fields)
  fields.endWithChoices()
  return operation
}

/** Checks that each restore follows the step that saves its backup. */
export function validateBackups(fields: ConfigReader, { steps }: Experiment): void {
  const saved = new Set<string>()
  for (const step of flattenSteps(steps)) {
    if (step.verb !== 'store') continue
    const { operation, path } = step
    if (operation.action === 'save' && saved.add(operation.backup).size > backupsMax)
      fields.fault(`${path}.store.save`, `exceeds the limit of ${backupsMax} backups: use a name again`)
    if (operation.action === 'restore' && !saved.has(operation.backup))
      fields.fault(`${path}.store.restore`, `needs an earlier step \`store: { save: ${operation.backup} }\``)
  }
}

function readRestore(fields: ConfigReader): StoreOperation {
  const backup = readRequiredText(fields, 'restore', 'the name of a saved backup')
  const bumpRevision = fields.whole('bumpRevision', 0, { min: 0, max: bumpRevisionMax })
  const problem = checkBump(bumpRevision, fields.flag('markCompacted', false), ['`bumpRevision`', '`markCompacted`'])
  if (problem !== undefined) fields.fault('restore', `is incomplete: ${problem}`)
  return { action: 'restore', backup, bumpRevision }
}

const readMember = (fields: ConfigReader, key: string): string =>
  toMemberAddress(readRequiredText(fields, key, 'a member, such as control-1'))

function readMembers(fields: ConfigReader, key: string): string[] {
  return Array.isArray(fields.raw(key)) ? fields.texts(key).map(toMemberAddress) : [readMember(fields, key)]
}

function readReplacement(step: ConfigReader): StoreOperation {
  const fields = isMap(step.raw('replace')) ? step.map('replace') : undefined
  const remove = fields === undefined ? readMembers(step, 'replace') : readOldMembers(fields)
  const add = fields && readNewMembers(fields)
  fields?.endWithChoices()
  const addedCount = typeof add === 'object' ? add.length : (add ?? 0)
  if (remove.length + addedCount === 0) step.fault('replace', 'needs a member to remove or to add')
  return { action: 'replace', add, remove }
}

const readOldMembers = (fields: ConfigReader): string[] => (fields.has('remove') ? readMembers(fields, 'remove') : [])

function readNewMembers(fields: ConfigReader): string[] | number | undefined {
  if (!fields.has('add')) return undefined
  if (typeof fields.raw('add') === 'number') return fields.whole('add', 0, { min: 0, max: newMembersMax })
  return readMembers(fields, 'add')
}
