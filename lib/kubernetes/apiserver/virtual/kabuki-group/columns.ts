// Defines the table columns that `kubectl get` prints for actors and faults.

import type { KabukiPlural } from '../../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  nameColumn,
  type TableCell,
  type TableSource,
  wideColumn
} from '../../../object/index.js'
import type { KabukiObject } from './protocol.js'

const targetsShownMax = 3

export function tableOf(plural: KabukiPlural): TableSource<KabukiObject & ApiObject> {
  if (plural === 'actors') {
    return {
      columns: [
        nameColumn,
        column('Machine', 'The machine that it runs on.'),
        column('Role', 'What it does, as the target of a fault says it.'),
        column('State', 'Whether it runs.'),
        column('Restarts', 'How often it was started again.', 'integer'),
        column('Mailbox', 'How many messages wait for it.', 'integer'),
        wideColumn('Address', 'What `kabuki chaos` calls it.'),
        wideColumn('Thread', 'The thread that it runs in.')
      ],
      cells({ metadata, status = {} }) {
        const { machine, role, state, restarts, mailbox = '<unknown>', address, thread } = status
        return [metadata.name, machine, role, state, restarts, mailbox, address, thread] as TableCell[]
      }
    }
  }
  return {
    columns: [
      nameColumn,
      column('Action', 'What is done.'),
      column('Targets', 'What was hit.'),
      column('State', 'Whether it is in force.'),
      column('Hits', 'How often a rule of the API has fired.'),
      ageColumn,
      wideColumn('Command', 'The same fault as `kabuki chaos` takes it.')
    ],
    cells: ({ metadata, spec = {}, status = {} }, nowMs) =>
      [
        metadata.name,
        spec.action,
        formatTargets((status.targets ?? []) as readonly string[]),
        status.state,
        String(status.hits ?? '<none>'),
        age(metadata.creationTimestamp, nowMs),
        status.command
      ] as TableCell[]
  }
}

function formatTargets(names: readonly string[]): string {
  const more = names.length > targetsShownMax ? ` + ${names.length - targetsShownMax} more...` : ''
  return names.length === 0 ? '<none>' : `${names.slice(0, targetsShownMax).join(',')}${more}`
}
