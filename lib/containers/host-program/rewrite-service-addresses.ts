// Rewrites the Service addresses in a container's environment and arguments to ports on 127.0.0.1.
//
// A host program cannot resolve cluster names or remapped ports, and the cluster could not tell which pod a direct
// connection comes from.

import { joinHostPort } from '../../runtime/std/index.js'

type Env = Readonly<Record<string, string>>

/** Returns the port on 127.0.0.1 that forwards to a destination, or undefined if there is none. */
type PortFor = (host: string, port: number) => number | undefined

const loopback = '127.0.0.1'
/** Captures the scheme with any user info, the host, and the port. */
const urlPattern = /\b([a-z][a-z\d+.-]*:\/\/(?:[^/@\s]*@)?)([a-z\d][a-z\d.-]*)(?::(\d{1,5}))?(?![\w.:@-])/g
const addressAndPort = /(?<![\w.])(\d+\.\d+\.\d+\.\d+|\[[\da-f:]+\]):(\d{1,5})(?!\d)/g
const clusterName = /^(?!localhost$)[a-z][a-z\d-]*$|\.svc(\.cluster\.local\.?)?$/
/** Host names in TLS URLs are not rewritten, because the server's certificate would not match 127.0.0.1. */
const tlsSchemePattern = /^(https|wss|rediss|amqps|grpcs):/
const httpPort = 80

export function rewriteServiceAddresses(
  env: Env,
  args: readonly string[],
  portFor: PortFor
): { env: Env; args: readonly string[] } {
  const services = servicesIn(env)
  const serviceAddresses = new Set(services.map(({ host, port }) => joinHostPort(host, port)))
  const rewrite = (text: string): string =>
    text
      .replace(addressAndPort, (match, host: string, port: string) => {
        const localPort = serviceAddresses.has(match) ? portFor(host.replace(/[[\]]/g, ''), Number(port)) : undefined
        return localPort === undefined ? match : `${loopback}:${localPort}`
      })
      .replace(urlPattern, (match, before: string, host: string, explicitPort: string | undefined) => {
        const port = explicitPort === undefined ? (/^(http|ws):/.test(before) ? httpPort : 0) : Number(explicitPort)
        const localPort =
          port > 0 && port < 65_536 && clusterName.test(host) && !tlsSchemePattern.test(before)
            ? portFor(host, port)
            : undefined
        return localPort === undefined ? match : `${before}${loopback}:${localPort}`
      })
  const result = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, rewrite(value)]))
  for (const { prefix, link, host, port } of services) {
    const localPort = env[`${prefix}_SERVICE_HOST`] === host ? portFor(host, port) : undefined
    if (localPort === undefined) continue
    const portVariables = Object.keys(env).filter(
      name => name.startsWith(`${prefix}_SERVICE_PORT`) && env[name] === String(port)
    )
    for (const name of [`${prefix}_SERVICE_HOST`, `${link}_ADDR`]) result[name] = loopback
    for (const name of [...portVariables, `${link}_PORT`]) result[name] = String(localPort)
  }
  return { env: result, args: args.map(rewrite) }
}

/** Finds the TCP ports of Services in the kubelet's variables, such as `WEB_PORT_80_TCP_ADDR=10.96.0.7`. */
function servicesIn(env: Env): readonly { prefix: string; link: string; host: string; port: number }[] {
  return Object.entries(env).flatMap(([name, host]) => {
    const [, link, prefix, port] = /^((\w+)_PORT_(\d{1,5})_TCP)_ADDR$/.exec(name) ?? []
    return link === undefined || prefix === undefined || Number(port) > 65_535
      ? []
      : [{ prefix, link, host, port: Number(port) }]
  })
}
