// Builds the environment variables of the programs that kabuki starts.

import * as path from 'node:path'
import { isWindows } from './operating-system.js'

type Env = Readonly<Record<string, string | undefined>>

/** Go and curl understand the first form of the range, and Node the second. */
const loopbackHosts = ['localhost', '127.0.0.1', '127.0.0.0/8', '127.0.0.0-127.255.255.255']
const windowsSystemVariables =
  /^(COMSPEC|PATHEXT|SYSTEM(ROOT|DRIVE)|WINDIR|USERPROFILE|(LOCAL)?APPDATA|HOME(DRIVE|PATH)|PROGRAM(DATA|FILES.*)|PSMODULEPATH|COR_.*|__COMPAT_.*)$/i

/** Whether a variable decides which code Windows loads. On other systems, these names are ordinary. */
export const isWindowsSystemVariable = (name: string): boolean => isWindows && windowsSystemVariables.test(name)

/**
 * The variables with which a program that inherits nothing finds its home, its temporary folder and the system's shell.
 */
export function baseVariables(home: string, temporary: string): Record<string, string> {
  if (!isWindows) return { HOME: home, TMPDIR: temporary }
  return {
    ...(Object.fromEntries(
      Object.entries(process.env).filter(([name]) => /^(COMSPEC|PATHEXT|PROGRAM(DATA|FILES.*))$/i.test(name))
    ) as object),
    ...{
      HOME: home,
      USERPROFILE: home,
      APPDATA: path.join(home, 'AppData/Roaming'),
      LOCALAPPDATA: path.join(home, 'AppData/Local')
    },
    ...{ TMPDIR: temporary, TEMP: temporary, TMP: temporary }
  }
}

/**
 * Exempts loopback addresses from any proxy, which could not reach the cluster. On Windows, which ignores the case of
 * names, it also keeps only the last spelling of each.
 */
export function programEnvironment(env: Env, platform = process.platform): Env {
  const entries = Object.entries(env)
  if (entries.some(([name, value]) => value && /^(https?|all)_proxy$/i.test(name))) {
    const listed = entries.flatMap(([name, value]) => (value && /^no_proxy$/i.test(name) ? value.split(',') : []))
    const hosts = listed.includes('*') ? '*' : [...new Set([...listed, ...loopbackHosts])].join(',')
    entries.push(['no_proxy', hosts], ['NO_PROXY', hosts])
  }
  return Object.fromEntries(
    platform === 'win32' ? new Map(entries.map(entry => [entry[0].toUpperCase(), entry])).values() : entries
  )
}
