// Builds a Go program for Windows with the clock's overlay, and runs it under Wine.

import t from 'tap'
import { missingPrerequisite, runInProject } from '../user-project.js'
import { unlessWine, windows } from './wine.js'

/**
 * Go needs `ProcessPrng` from bcryptprimitives.dll, which Wine 8 lacks. This returns a library without code, whose one
 * export forwards to an older function. The offsets are those of Microsoft's "PE Format".
 */
function forwardingLibrary(): Buffer {
  const bytes = Buffer.alloc(0x2000)
  const write = (at: number, ...words: number[]): void =>
    void Buffer.from(Uint32Array.from(words).buffer).copy(bytes, at)
  bytes.write('MZ')
  write(0x3c, 0x40, 0x4550, 0x0001_8664, 0, 0, 0, 0x2022_00f0, 0x20b) // An x86-64 library with one section.
  // Its base, alignments and sizes.
  write(0x70, 0x1000_0000, 0, 0x1000, 0x1000, 6, 0, 6, 0, 0x2000, 0x1000, 0, 0x0100_0003)
  write(0xc4, 16, 0x1000, 0x1000) // Where the export table is.
  write(0x150, 0x1000, 0x1000, 0x1000, 0x1000, 0, 0, 0, 0x4000_0040) // The section.
  write(0x100c, 0x1040, 1, 1, 1, 0x1028, 0x102c, 0x1030, 0x1050, 0x1040, 0) // The export table.
  bytes.write('ProcessPrng', 0x1040)
  bytes.write('advapi32.SystemFunction036', 0x1050)
  return bytes
}

const files = {
  'main.go':
    'package main\nimport ("os"; "time")\nfunc main() { time.Sleep(time.Hour); os.Stdout.WriteString("an hour has passed") }',
  'advance.mjs': `const cluster = await (await import('kabuki')).startCluster()
    const onExit = () => console.log(program.log)
    const program = await cluster.run(['./main'], { clock: true, onExit })
    await cluster.advance(3_660_000)
    await cluster.stop()`
}

t.test(
  'a Go program for Windows follows the clock',
  { ...unlessWine, skip: unlessWine.skip || missingPrerequisite(['go']) },
  async t => {
    const script = `mkdir -p node_modules/kabuki; tar -xzf ../kabuki.tgz -C node_modules/kabuki --strip-components 1
    library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
    [ -f "$library" ] || echo ${forwardingLibrary().toString('base64')} | base64 -d >"$library"
    export GOOS=windows
    go build "$("$LINUX_NODE" node_modules/kabuki/dist/bundle/kabuki.js clock go-flag)" main.go
    node advance.mjs`
    t.match(await runInProject(windows, script, files), /an hour has passed/)
  }
)
