// An HTTP server that tests register as an image. It reports its PIDs, arguments and environment. On request it reads
// or writes a file, calls a URL, or exits.

import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'

const { HOST, KABUKI_ROOT, PORT } = process.env
const child = spawn('sleep', ['600'], { stdio: 'ignore' })

const handlers: Readonly<Record<string, (argument: string) => unknown>> = {
  '/': () => JSON.stringify({ pids: [process.pid, child.pid], args: process.argv.slice(2), env: process.env }),
  '/read': file => readFileSync(`${KABUKI_ROOT}${file}`),
  '/write': file => writeFileSync(`${KABUKI_ROOT}${file}`, 'written'),
  '/call': async name =>
    (
      await fetch(process.env[name] ?? '', { signal: AbortSignal.timeout(3_000), headers: { connection: 'close' } })
    ).text(),
  '/exit': code => setTimeout(() => process.exit(Number(code)), 100) && ''
}

createServer(async (request, response) => {
  const { pathname: path, searchParams } = new URL(request.url ?? '', 'http://app')
  const [argument = ''] = searchParams.keys()
  try {
    response.end(await handlers[path]?.(argument))
  } catch (error) {
    response.end(`failed: ${error}`)
  }
}).listen(Number(PORT), HOST, () => console.log('listening'))

process.on('SIGTERM', () => {
  writeFileSync(`${KABUKI_ROOT}/dev/termination-log`, 'asked to stop')
  process.exit(3)
})
