// The welcome and error pages of the stand-in web servers. The welcome page names the pod that served it, which makes
// load balancing visible.

import type { HttpRequest } from '../../../io/http/index.js'
import type { ProgramContext, ProgramResponse } from '../stand-in-program-interface.js'

export function welcomePage({ image, pod }: Pick<ProgramContext, 'image' | 'pod'>, name: string): string {
  const details = { Image: image, Pod: `${pod.namespace}/${pod.name}`, Node: pod.node, 'Pod IP': pod.ip }
  const rows = Object.entries(details).map(([label, value]) => `<li>${label}: <code>${escapeHtml(value)}</code></li>\n`)
  const title = `Welcome to ${name}!`
  const note = `${name === 'httpd' ? 'It works! ' : ''}This is kabuki's stand-in for ${name}.`
  return `<!DOCTYPE html>\n<html>\n<head><title>${title}</title></head>\n<body>\n<h1>${title}</h1>\n<p>${note}</p>\n<ul>\n${rows.join('')}</ul>\n</body>\n</html>\n`
}

export const errorPage = (status: number, text: string, server: string): ProgramResponse =>
  html(
    status,
    `<html>\n<head><title>${status} ${text}</title></head>\n<body>\n<center><h1>${status} ${text}</h1></center>\n<hr><center>${server}</center>\n</body>\n</html>\n`
  )

const html = (status: number, body: string): ProgramResponse => ({ status, contentType: 'text/html', body })

const escapes: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' }

export const escapeHtml = (text: string): string => text.replace(/[&<>"]/g, char => escapes[char] ?? char)

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/**
 * The combined log format: `127.9.1.1 - - [20/Nov/2026:17:00:00 +0000] "GET / HTTP/1.1" 200 615 "-" "curl/8.5.0" "-"`.
 */
export function formatAccessLog(request: HttpRequest, response: ProgramResponse, rfc3339: string): string {
  const [, year, month, day, time] = /^(\d+)-(\d+)-(\d+)T(\d+:\d+:\d+)/.exec(rfc3339) ?? []
  const when = `${day}/${months[Number(month) - 1]}/${year}:${time} +0000`
  const bytes =
    typeof response.body === 'string' ? new TextEncoder().encode(response.body).length : response.body.length
  const { headers, method, path, remoteAddress } = request
  const quoted = (name: string): string => `"${(headers[name] ?? '-').replaceAll('"', '\\x22')}"`
  return `${remoteAddress} - - [${when}] "${method} ${path} HTTP/1.1" ${response.status} ${bytes} ${quoted('referer')} ${quoted('user-agent')}`
}
