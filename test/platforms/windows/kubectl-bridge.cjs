// Lets Windows programs under Wine run the Linux kubectl. On Linux this is the server, and on Windows the client.
// Only run it through `as-windows`, whose network is private.

const { execFile } = require('node:child_process')
const http = require('node:http')
const { json } = require('node:stream/consumers')

const address = { host: '127.0.0.1', port: 999 }
const toLinuxPath = file =>
  file.replace(/^Z:/i, '').replace(/^C:/i, `${process.env.WINEPREFIX}/drive_c`).replaceAll('\\', '/')

async function serve(request, response) {
  const { args, cwd, kubeconfig } = await json(request)
  const options = { cwd: toLinuxPath(cwd), env: { ...process.env, KUBECONFIG: toLinuxPath(kubeconfig) } }
  execFile('kubectl', args, options, (error, stdout, stderr) =>
    response.end(JSON.stringify({ code: error?.code ?? 0, stdout, stderr }))
  )
}

async function print(response) {
  const { code, stdout, stderr } = await json(response)
  process.stdout.write(stdout)
  process.stderr.write(stderr)
  process.exitCode = code
}

if (process.platform === 'linux') http.createServer(serve).listen(address)
else
  http
    .request({ ...address, method: 'POST', agent: false }, print)
    .end(JSON.stringify({ args: process.argv.slice(2), cwd: process.cwd(), kubeconfig: process.env.KUBECONFIG ?? '' }))
