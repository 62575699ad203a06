// `kabuki dashboard` prints the URL of a running cluster's dashboard, and opens it in a browser if possible.

import { openBrowser } from '../browser.js'
import { type CommandOptions, call, print } from './call.js'

const startTimeoutMs = 30_000

/** The dashboard's server starts on the first request. */
export const pageOf = (options: CommandOptions): Promise<{ readonly page: string; readonly ticket: string }> =>
  call(options, 'page', {}, startTimeoutMs)

export async function dashboard(options: CommandOptions & { readonly open: boolean }): Promise<void> {
  const { page, ticket } = await pageOf(options)
  print(options, { page }, page)
  if (options.open && options.output !== 'json') openBrowser(ticket)
}
