// These rows and columns were drawn at random from `candidates.md`. kabuki is not tuned on them.

const sealedRows: readonly string[] = ['indexed-job', 'job-on-failure', 'preemption', 'scale-down', 'stateful-scale-up']

export const sealedColumns: readonly string[] = [
  'API servers killed, node rebooted',
  'leading manager stopped',
  'leading scheduler restarted',
  'store leader paused',
  'store quorum paused'
]

export const isSealed = ({ row, column }: { readonly row: string; readonly column: string }): boolean =>
  sealedRows.includes(row) || sealedColumns.includes(column)
