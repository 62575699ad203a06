// Formats a row of CSV (RFC 4180).

/** A missing value is empty. A cell is quoted if the format requires it, or if it matches `alsoQuoted`. */
export function formatCsvRow(values: readonly unknown[], alsoQuoted?: RegExp): string {
  const formatCell = (text: string): string =>
    /[",\r\n]/.test(text) || alsoQuoted?.test(text) ? `"${text.replaceAll('"', '""')}"` : text
  return values.map(value => formatCell(String(value ?? ''))).join(',')
}
