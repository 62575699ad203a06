// The matrix has four sheets. One run holds all rows of one sheet under the faults of one column. Upstream's times
// depend on the number of pods, so a recorded sheet cannot get further rows.

import { baseline, type Column, columns, restoreColumns } from './columns.js'
import { editRows } from './edit-rows.js'
import { lifecycleRows } from './lifecycle-rows.js'
import { operationRows } from './operation-rows.js'
import { restoreRows } from './restore-rows.js'
import type { Row } from './row.js'
import { sealedColumns } from './sealed.js'

export interface SheetColumn extends Column {
  /** The names of the sheet and the column, such as `lifecycles/kubelet killed`. */
  readonly id: string
  /** The ID of the same sheet's column without a fault. */
  readonly baselineId: string
  readonly rows: readonly Row[]
}

const commonColumns = [
  baseline,
  'API servers killed',
  'managers killed',
  'kubelet killed',
  'kubelet restarted',
  'node rebooted',
  'node partitioned'
]
const operationColumns = [
  ...commonColumns,
  'API servers killed, node rebooted',
  'leading manager stopped',
  'leading scheduler restarted',
  'store leader paused',
  'store quorum paused'
]

const columnsNamed = (names: readonly string[]): Column[] => columns.filter(({ name }) => names.includes(name))

const sheetOf = (sheet: string, rows: readonly Row[], selected: readonly Column[]): SheetColumn[] =>
  selected.map(column => ({ ...column, id: `${sheet}/${column.name}`, baselineId: `${sheet}/${baseline}`, rows }))

/** Each sheet begins with its column without a fault. */
export const sheetColumns: readonly SheetColumn[] = [
  ...sheetOf('lifecycles', lifecycleRows, columns),
  ...sheetOf('operations', operationRows, columnsNamed(operationColumns)),
  ...sheetOf('edits', editRows, columnsNamed([...commonColumns, ...sealedColumns])),
  ...sheetOf('restores', restoreRows, restoreColumns)
]
