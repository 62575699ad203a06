// A fifth of the rows and of the columns, drawn at random before any difference was looked at or fixed.

const sealedRows: readonly string[] = [
  'awaits-volume',
  'crash-with-volume',
  'daemon-update',
  'drain',
  'foreground-deletion',
  'recreate',
  'scale-up'
]
const sealedColumns: readonly string[] = [
  'all disks slow',
  'kubelet restarted',
  'leading manager paused',
  'node partitioned',
  'one disk slow'
]

export const isSealed = ({ row, column }: { readonly row: string; readonly column: string }): boolean =>
  sealedRows.includes(row) || sealedColumns.includes(column)
