// All programs of the simulated shell, by name. Add a program only if scripts in charts, probes or hooks need it.

import { shells } from './language/sh-and-bash-programs.js'
import { awk } from './programs/awk/awk.js'
import { launcherPrograms } from './programs/command-wrappers.js'
import { date } from './programs/date.js'
import { copyingPrograms } from './programs/files/copy-and-move.js'
import { filePrograms } from './programs/files/file-operations.js'
import { find } from './programs/files/find.js'
import { listingPrograms } from './programs/files/listings.js'
import { loopPrograms } from './programs/files/loop-devices.js'
import { mountPrograms } from './programs/files/mounts.js'
import { permissionPrograms } from './programs/files/permissions.js'
import { fullScreenPrograms } from './programs/full-screen.js'
import { justBashPrograms } from './programs/just-bash-programs.js'
import { curl } from './programs/network/curl.js'
import { lookupPrograms } from './programs/network/dns-lookups.js'
import { interfacePrograms } from './programs/network/ip.js'
import { nc } from './programs/network/nc.js'
import { socketListPrograms } from './programs/network/socket-list.js'
import { wget } from './programs/network/wget.js'
import { packagePrograms } from './programs/package-installers.js'
import { processPrograms } from './programs/processes.js'
import { systemInfoPrograms } from './programs/system-info.js'
import { testPrograms } from './programs/test-and-expr.js'
import { streamingPrograms } from './programs/text/cat-head-tail.js'
import { diff } from './programs/text/diff.js'
import { digestPrograms } from './programs/text/digests.js'
import { printingPrograms } from './programs/text/echo-printf-seq.js'
import { filterPrograms } from './programs/text/filters.js'
import { grepPrograms } from './programs/text/grep.js'
import { dumpPrograms } from './programs/text/hex-dumps.js'
import { sed } from './programs/text/sed.js'
import { sort } from './programs/text/sort.js'
import { ProgramError } from './system/errors.js'
import type { Program } from './system/process.js'

/** The error messages for well-known programs that the simulated shell cannot provide. */
const unavailableProgramHints: Readonly<Record<string, string>> = {
  ping: 'there is no ICMP here; nc -zv HOST PORT tries a port',
  traceroute: 'there is no ICMP here; nc -zv HOST PORT tries a port',
  systemctl: 'nothing here was started by systemd',
  journalctl: 'nothing here was started by systemd; kabuki status names the logs of each component',
  crictl: 'there is no CRI here; kubectl get pods -A -o wide tells what runs on a node',
  docker: 'there is no Docker here: kabuki simulates its containers',
  nano: 'there is no nano here; use vi',
  sqlite3: 'there is no SQLite here'
}

export const programs: ReadonlyMap<string, Program> = new Map(
  Object.entries({
    ...{
      ...shells,
      ...launcherPrograms,
      ...processPrograms,
      ...systemInfoPrograms,
      ...packagePrograms,
      ...fullScreenPrograms,
      date
    },
    ...{
      ...filePrograms,
      ...copyingPrograms,
      ...listingPrograms,
      ...permissionPrograms,
      ...mountPrograms,
      ...loopPrograms,
      find
    },
    ...{
      ...printingPrograms,
      ...streamingPrograms,
      ...filterPrograms,
      ...grepPrograms,
      ...testPrograms,
      sort,
      sed,
      awk
    },
    ...{ ...digestPrograms, ...dumpPrograms, ...justBashPrograms, diff },
    ...{ ...lookupPrograms, ...interfacePrograms, ...socketListPrograms, curl, wget, nc },
    ...Object.fromEntries(
      Object.entries(unavailableProgramHints).map(([name, hint]) => [
        name,
        () => Promise.reject(new ProgramError(hint, 127))
      ])
    )
  })
)
