// Reads the query of a request to the dashboard's server.

/** Returns the value of a query parameter, or '' if it is absent. */
export function queryValue(query: string, name: string): string {
  const pair = query.split('&').find(entry => entry.startsWith(`${name}=`))
  return pair?.slice(name.length + 1) ?? ''
}
