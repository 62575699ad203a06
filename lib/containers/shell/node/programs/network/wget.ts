// Implements wget(1) with BusyBox's messages. Like BusyBox's wget, it does not verify certificates.

import { joinHostPort } from '../../../../../runtime/std/index.js'
import { fromBuffer, joinLines } from '../../system/byte-strings.js'
import { errorCodeOf, ProgramError, strerror, withErrorContext } from '../../system/errors.js'
import { type ParsedOptions, parseOptions } from '../../system/getopt-parser.js'
import { readFile } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { joinPath } from '../files/walk.js'
import { type HttpClientResponse, headerLines, parseUrl, request, statusLine, withHeaders } from './http.js'

const optionSpec =
  'q|quiet no-verbose S|server-response O|output-document= P|directory-prefix= T|timeout= t|tries= U|user-agent= header= ' +
  'post-data= post-file= spider no-check-certificate no-proxy'
const timeoutDefaultMs = 15_000
const redirectsMax = 16

export const wget: Program = async (process, args) => {
  const options = parseOptions(
    args.map(arg => (arg === '-nv' ? '--no-verbose' : arg)),
    optionSpec
  )
  const printStatus = (text: string): Promise<void> => process.warn(options.has('q', 'no-verbose') ? '' : text)
  for (const address of options.expectOperands(1)) {
    const url = parseUrl(address)
    const response = await download(process, options, url, printStatus)
    if (response.status >= 400)
      throw new ProgramError(`server returned error: ${statusLine(response)}`, process.isBusyBox ? 1 : 8)
    const name =
      options.value('O') ??
      joinPath(options.value('P') ?? '.', url.pathname.split('/').pop() || 'index.html').replace(/^\.\//, '')
    if (options.has('spider')) await printStatus('remote file exists\n')
    else if (name === '-') await process.print(fromBuffer(response.body))
    else {
      if (!options.has('O') && (await process.stat(name)) !== undefined)
        throw new ProgramError(`can't open '${name}': File exists`)
      await withErrorContext(
        `can't open '${name}'`,
        process.withFile(name, 'write', stream => process.write(stream, fromBuffer(response.body)))
      )
      await printStatus(`saving to '${name}'\n'${name}' saved\n`)
    }
  }
}

/** Makes a single attempt. BusyBox's wget also accepts `-t` but never retries. */
async function download(
  process: Process,
  options: ParsedOptions,
  url: URL,
  printStatus: (text: string) => Promise<void>
): Promise<HttpClientResponse> {
  const file = options.value('post-file')
  const body = file === undefined ? options.value('post-data') : await readFile(process, file)
  const defaultHeaders = {
    'user-agent': options.value('U') ?? 'Wget',
    'content-type': body === undefined ? '' : 'application/x-www-form-urlencoded'
  }
  const timeoutMs = (options.number('T') ?? 0) * 1000 || timeoutDefaultMs
  try {
    const responses = await request(process, url, {
      ...{
        method: body === undefined ? 'GET' : 'POST',
        headers: withHeaders(defaultHeaders, options.values('header')),
        body,
        trust: undefined
      },
      ...{ timeoutMs, connectTimeoutMs: timeoutMs, redirectsMax },
      connecting: (to, { address, port }) => printStatus(`Connecting to ${to.host} (${joinHostPort(address, port)})\n`)
    })
    if (options.has('S'))
      await process.warn(
        joinLines(
          responses.flatMap(response => [statusLine(response), ...headerLines(response)]).map(line => `  ${line}`)
        )
      )
    return responses.at(-1) as HttpClientResponse
  } catch (error) {
    const messagesByCode: Readonly<Record<string, string>> = {
      ENOTFOUND: `bad address '${url.host}'`,
      ETIMEDOUT: 'download timed out',
      redirects: 'too many redirections'
    }
    throw new ProgramError(
      messagesByCode[errorCodeOf(error) ?? ''] ?? `can't connect to remote host (${url.host}): ${strerror(error)}`,
      process.isBusyBox ? 1 : 4
    )
  }
}
