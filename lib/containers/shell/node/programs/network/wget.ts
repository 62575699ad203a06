// Implements wget(1) with BusyBox's messages. Like BusyBox's wget, it does not verify certificates.

import { joinHostPort } from '../../../../../runtime/std/index.js'
import { asLines, fromBuffer } from '../../system/bytes.js'
import { codeOf, Failure, reasonOf, trying } from '../../system/failures.js'
import { type Options, parseOptions } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { readFile } from '../../system/readers.js'
import { below } from '../files/walk.js'
import { type Answer, headerLines, request, statusLine, urlOf, withHeaders } from './http.js'

const declared =
  'q|quiet no-verbose S|server-response O|output-document= P|directory-prefix= T|timeout= t|tries= U|user-agent= header= ' +
  'post-data= post-file= spider no-check-certificate no-proxy'
const timeoutDefaultMs = 15_000
const redirectsMax = 16

export const wget: Program = async (process, args) => {
  const options = parseOptions(
    args.map(arg => (arg === '-nv' ? '--no-verbose' : arg)),
    declared
  )
  const tell = (text: string): Promise<void> => process.warn(options.has('q', 'no-verbose') ? '' : text)
  for (const address of options.expect(1)) {
    const url = urlOf(address)
    const answer = await download(process, options, url, tell)
    if (answer.status >= 400) throw new Failure(`server returned error: ${statusLine(answer)}`, process.isBusyBox ? 1 : 8)
    const name = options.value('O') ?? below(options.value('P') ?? '.', url.pathname.split('/').pop() || 'index.html').replace(/^\.\//, '')
    if (options.has('spider')) await tell('remote file exists\n')
    else if (name === '-') await process.print(fromBuffer(answer.body))
    else {
      if (!options.has('O') && (await process.stat(name)) !== undefined) throw new Failure(`can't open '${name}': File exists`)
      await trying(
        `can't open '${name}'`,
        process.using(name, 'write', stream => process.write(stream, fromBuffer(answer.body)))
      )
      await tell(`saving to '${name}'\n'${name}' saved\n`)
    }
  }
}

/** Makes a single attempt. BusyBox's wget also accepts `-t` but never retries. */
async function download(process: Process, options: Options, url: URL, tell: (text: string) => Promise<void>): Promise<Answer> {
  const file = options.value('post-file')
  const body = file === undefined ? options.value('post-data') : await readFile(process, file)
  const usual = {
    'user-agent': options.value('U') ?? 'Wget',
    'content-type': body === undefined ? '' : 'application/x-www-form-urlencoded'
  }
  const timeoutMs = (options.number('T') ?? 0) * 1000 || timeoutDefaultMs
  try {
    const answers = await request(process, url, {
      ...{ method: body === undefined ? 'GET' : 'POST', headers: withHeaders(usual, options.values('header')), body, trust: undefined },
      ...{ timeoutMs, connectTimeoutMs: timeoutMs, redirectsMax },
      connecting: (to, { address, port }) => tell(`Connecting to ${to.host} (${joinHostPort(address, port)})\n`)
    })
    if (options.has('S'))
      await process.warn(asLines(answers.flatMap(answer => [statusLine(answer), ...headerLines(answer)]).map(line => `  ${line}`)))
    return answers.at(-1) as Answer
  } catch (error) {
    const known: Readonly<Record<string, string>> = {
      ENOTFOUND: `bad address '${url.host}'`,
      ETIMEDOUT: 'download timed out',
      redirects: 'too many redirections'
    }
    throw new Failure(
      known[codeOf(error) ?? ''] ?? `can't connect to remote host (${url.host}): ${reasonOf(error)}`,
      process.isBusyBox ? 1 : 4
    )
  }
}
