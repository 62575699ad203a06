// These rows and columns were drawn at random from `candidates.md`. kabuki is not tuned on them.

const sealedRows: readonly string[] = ['job-suspended', 'job-ttl', 'orphan-deletion', 'relabelled', 'two-containers']

export const sealedColumns: readonly string[] = [
  'API servers stopped',
  'node loses packets',
  'one API server killed',
  'runtime paused, kubelet restarted',
  'store disks full'
]

export const isSealed = ({ row, column }: { readonly row: string; readonly column: string }): boolean =>
  sealedRows.includes(row) || sealedColumns.includes(column)
