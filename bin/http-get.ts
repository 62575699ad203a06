// Sends a GET request to a server on this machine. Unlike `fetch` and the global agent, it never uses a proxy.

import { get, type IncomingMessage } from 'node:http'

/** Each request has its own connection. */
export const httpGet = (url: string | URL, signal?: AbortSignal): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => get(url, { agent: false, signal }, resolve).on('error', reject))
