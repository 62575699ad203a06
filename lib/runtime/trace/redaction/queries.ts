// Removes what is private from the query strings in a message's summary. The query of `exec` holds the command, and one
// that is passed on to a pod can hold anything.
//
// A parameter is public only if it is an option of the Kubernetes API that is listed here.

const publicParameters: ReadonlySet<string> = new Set([
  ...['watch', 'resourceVersion', 'resourceVersionMatch', 'allowWatchBookmarks', 'sendInitialEvents'],
  ...['labelSelector', 'fieldSelector', 'limit', 'continue', 'timeout', 'timeoutSeconds', 'includeObject', 'pretty'],
  ...['dryRun', 'fieldManager', 'fieldValidation', 'force', 'gracePeriodSeconds', 'propagationPolicy'],
  ...['container', 'stdin', 'stdout', 'stderr', 'tty', 'ports'],
  ...['follow', 'previous', 'timestamps', 'sinceSeconds', 'sinceTime', 'tailLines', 'limitBytes']
])

/** A query has no space. A comma after it separates the fields of a summary. */
const queryPattern = /(?<=\?)(?<=\/[^\s?]*\?)\S+?(?=,?(?:\s|$))/g
const omission = '…'

export const concealQueries = (text: string): string =>
  text.includes('?') ? text.replace(queryPattern, concealQuery) : text

function concealQuery(query: string): string {
  const parameters = query.split('&')
  const kept = parameters.filter(parameter => publicParameters.has(parameter.split('=')[0] as string))
  return kept.length === parameters.length ? query : [...kept, omission].join('&')
}
