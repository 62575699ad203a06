// Formats rows of text in aligned columns, three spaces apart, as kubectl does.

import table from 'text-table'

export const formatTable = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  table([head, ...rows] as string[][], { hsep: '   ' })
