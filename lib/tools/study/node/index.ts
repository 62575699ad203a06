// Renders the result of a study as a web page. Load this folder on demand, because its libraries are large.

export { formatCsv, formatSeriesCsv } from './csv.js'
export { renderStudyPage } from './page.js'
