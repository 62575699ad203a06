// `kabuki dashboard` prints the URL of a running cluster's dashboard, and opens it in a browser if possible.

import { openBrowser } from '../../lib/runtime/platform/index.js'
import { type CommandOptions, callCluster, printResult } from './control-client.js'

const startTimeoutMs = 30_000

/** The dashboard's server starts on the first request. */
export const requestDashboardUrls = (
  options: CommandOptions
): Promise<{ readonly page: string; readonly ticket: string }> => callCluster(options, 'page', {}, startTimeoutMs)

export async function dashboard(options: CommandOptions & { readonly open: boolean }): Promise<void> {
  const { page, ticket } = await requestDashboardUrls(options)
  printResult(options, { page }, page)
  if (options.open && options.output !== 'json') await openBrowser(ticket)
}
