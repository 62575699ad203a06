// Responds to SENTINEL commands about the configured masters. It does not monitor them, so it never fails over.

import { ErrorReply, type RedisReply, SimpleString } from './protocol.js'

export const sentinelPort = 26_379

/**
 * Matches a line such as `sentinel monitor main 10.0.0.1 6379 2`. Each master has its own line, so its name is part of
 * the setting's key.
 */
export const sentinelSetting = /^\s*sentinel\s+([\w-]+)\s+(\S+)\s+(.*?)\s*$/i
export const sentinelSettingKey = (verb: string, master: string): string => `sentinel ${verb.toLowerCase()} ${master}`

export function sentinel(
  { settings }: { readonly settings: ReadonlyMap<string, string> },
  [verb = '', master = '']: readonly string[]
): RedisReply {
  const [host, port = ''] = settings.get(sentinelSettingKey('monitor', master))?.split(/\s+/) ?? []
  const subcommand = verb.toLowerCase()
  if (subcommand === 'get-master-addr-by-name') return host === undefined ? null : [host, port]
  if (subcommand === 'reset') return host === undefined ? 0 : 1
  if (host === undefined) return new ErrorReply('ERR No such master with that name')
  if (subcommand === 'failover') return new ErrorReply('NOGOODSLAVE No suitable replica to promote')
  if (subcommand === 'ckquorum')
    return new SimpleString('OK 1 usable Sentinels. Quorum and failover authorization can be reached')
  if (subcommand === 'master') return ['name', master, 'ip', host, 'port', port, 'flags', 'master']
  return new ErrorReply(`ERR Unknown sentinel subcommand '${verb}' of this stand-in`)
}
