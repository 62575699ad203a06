// Combines the edits of Kubernetes' own settings into a few large ones, for a schema with more fields than a time limit
// allows.
//
// One such update shows every setting that the operator never copies or never removes. It cannot replace the single
// edits, because one field that the operator notices makes it copy the others too.

import { type ApiObject, deepEqual } from '../../../../kubernetes/object/index.js'
import { applyFieldEdit, type FieldEdit } from './generate-field-edits.js'
import { childOf, type FieldPath, type FieldSchema, withValue } from './schema.js'

/** A few minutes are enough for this many single edits. */
const editsMin = 100
const membersMin = 3
const groupsMax = 10

export function combineFieldEdits(sample: ApiObject, schema: FieldSchema, edits: readonly FieldEdit[]): FieldEdit[] {
  const groups = new Map<string, FieldEdit[]>()
  for (const edit of edits.length < editsMin ? [] : edits) {
    const { path, values, group } = edit
    // The values that kabuki makes up for the required fields of a parent could break the whole group.
    if (
      group !== undefined &&
      deepEqual(applyFieldEdit(sample, schema, path, values[0]), withValue(sample, path, values[0]))
    )
      groups.getOrInsert(`${group} ${rootOf(sample, path)}`, []).push(edit)
  }
  return [...groups.values()]
    .filter(members => members.length >= membersMin)
    .map((members): FieldEdit => {
      const { path, group } = members[0] as Required<FieldEdit>
      const root = rootOf(sample, path)
      const edited = members.reduce((object, member) => withValue(object, member.path, member.values[0]), sample)
      const rank = root.length === 1 ? -edits.length : -members.length
      return {
        path: root,
        how: `all-${group}`,
        values: [root.reduce(childOf, edited)],
        members: members.map(member => member.path),
        rank
      }
    })
    .sort((a, b) => a.rank - b.rank)
    .slice(0, groupsMax)
}

/** An object that the sample lacks may turn on a feature that does not work, so its fields form their own group. */
function rootOf(sample: ApiObject, path: FieldPath): FieldPath {
  const length = 1 + path.findIndex((_, index) => path.slice(0, index + 1).reduce(childOf, sample) === undefined)
  return path.slice(0, length === 0 || length === path.length || path[length - 1] === 'metadata' ? 1 : length)
}
