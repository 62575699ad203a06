// Tests a mounted faulty volume from the outside, with the host's shell tools.

import t from 'tap'
import { checkFuse } from '../../../../lib/containers/faulty-volume/node/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { containerSkipReason } from '../../../e2e/containers/host-requirements.js'
import { skipUnlessLong } from '../../../support/long.js'
import { fuseSkipReason } from '../../../support/root.js'
import { testdir } from '../../../support/testdir.js'
import { perform, totalLoss } from './mounted-volume.js'

const skip = containerSkipReason() ?? fuseSkipReason() ?? false
const [mmap, msync, read, renameat2] = process.arch === 'arm64' ? [222, 227, 63, 276] : [9, 26, 0, 316]

/** Changes a file from `old` to `new` through a mapping that stays open. */
const writeMapped = (file: string, isSynced: boolean, create = 'echo old >'): string => `${create}${file}; sync ${file}
  (echo new | perl -e 'open F, "+<${file}"; $page = syscall(${mmap}, 0, 4, 3, 1, fileno F, 0); syscall(${read}, 0, $page, 4);
    ${isSynced ? `syscall(${msync}, $page, 4, 4);` : ''} close STDOUT; sleep 600' &) | cat`

t.test('without /dev/fuse, the error says what to do', async t => {
  t.throws(() => checkFuse(`${testdir(t)}/fuse`), /the StorageClass faulty needs .*modprobe fuse/)
})

t.test('files, links and attributes behave as in an ordinary directory', { skip }, async t => {
  const script = `mkdir -p a/b many; echo one >a/b/f; ln a/b/f hard; mv a c; rm c/b/f; ln -s "$(printf '/x\\377')" link
    mkfifo fifo; (echo piped >fifo &); cat fifo; perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new(Local => "socket", Listen => 1);
      print "connected\\n" if IO::Socket::UNIX->new(Peer => "socket")'
    echo odd >"$(printf 'n\\377')"; cat n*; mv n* odd; readlink link | od -c
    echo two >two; perl -e '($a, $b) = qw(two c); print syscall(${renameat2}, -100, $a, -100, $b, $_), "\\n" for 1, 2'; cat c
    exec 7>gone 8<gone; rm gone; (cd many; seq 1500 | xargs touch); echo open >&7; cat <&8; ls many | sort -u | wc -l
    echo more >>hard; cat hard; rmdir two; chmod 2750 two; mkdir two/inherits; chmod 4711 hard
    touch -d @1500000000.123 hard; touch -hd @-5 link; stat -c %.6Y hard link
    flock hard flock -n hard true || echo locked
    truncate -s 1G sparse; fallocate -l 64K reserved; fallocate -p -l 8K reserved; stat -c '%s %b' sparse reserved
    find . -mindepth 1 -name many -prune -o -printf '%p %M %n\\n' | sort`
  const { outputs, descriptors } = await perform(t, script, `cd "$PLAIN"; ${script}`)
  t.equal(outputs[0], outputs[1])
  t.match(outputs[0], /piped\nconnected\nodd\n/)
  t.ok(descriptors < 400, 'the server keeps no descriptor for most files')
})

t.test('a power loss keeps what Linux would keep, and loses the rest', { skip }, async t => {
  const script = `echo new >syncfs; sync -f .; sleep 0.5
    for file in appended overwritten renamed truncated; do echo old >$file; sync $file; done
    for flag in oflag=sync oflag=dsync conv=fsync conv=fdatasync; do echo new | dd of=$flag $flag status=none; done
    echo new | dd of=direct oflag=direct conv=sync status=none; sync .
    ${writeMapped('msync', true)}; ${writeMapped('mapped', false)}
    echo new >temporary; mv temporary renamed; echo new >created; sync .; echo new >>appended; echo new 1<>overwritten; echo new >truncated`
  const { outputs } = await perform(t, script, totalLoss, 'grep -l new * | xargs; grep -l old * | xargs; wc -c created')
  t.strictSame(outputs[1].split('\n'), [
    'conv=fdatasync conv=fsync direct msync oflag=dsync oflag=sync renamed syncfs',
    'appended mapped overwritten truncated',
    '0 created',
    ''
  ])
})

t.test('a power loss undoes unsynced names and modes, and lists the files', { skip }, async t => {
  const list = `find . -printf '%p %i %M %n %l\\n' | sort; grep -r . | sort`
  const setup =
    'mkdir -p tree/empty y; for f in tree/f state mode x log; do echo $f >$f; sync $f; done; ln tree/f hard; ln -s x link; sync .'
  const script = `rm -r tree link; echo new >next; mv next state; chmod 600 mode; mkdir new; ln hard new/f; echo more >>log
    perl -e '($a, $b) = qw(x y); syscall(${renameat2}, -100, $a, -100, $b, 2)'; stat -c %h hard; ls -A | xargs; mkdir .kabuki-trash`
  const { outputs, reports } = await perform(t, `${setup}; ${list}`, script, totalLoss, list)
  t.match(outputs[1], /^2\nhard log mode new state x y\n.*not permitted/)
  t.equal(outputs[2], outputs[0])
  t.equal(
    reports[0].files.map(({ path, change }) => `${path} ${change}`).join(', '),
    'link restored, log lost, mode permissions, new removed, new/f removed, state reverted, tree restored, tree/empty restored, tree/f restored, x reverted, y reverted'
  )
})

t.test('the seed decides how writes are torn', { skip: skip || skipUnlessLong }, async t => {
  const script = 'for f in $(seq 10); do : >$f; done; sync .; for f in *; do head -c 64K /dev/urandom >>$f; done'
  const { outputs } = await perform(
    t,
    ...[1, 1, 2].flatMap(seed => [script, { restart: 'power', seed } as const, 'stat -c %s *'])
  )
  t.ok(outputs[1].split('\n').some(size => Number(size) > 0 && Number(size) < 65_536))
  t.equal(outputs[3], outputs[1])
  t.not(outputs[5], outputs[1])
})

t.test('killing the node loses nothing, not even mapped pages', { skip }, async t => {
  const { outputs } = await perform(t, `${writeMapped('mapped', false)}; echo new >file`, { restart: 'kill' }, 'cat *')
  t.equal(outputs[1], 'new\nnew\n')
})

t.test('unsynced writes and mapped pages are written back after 30 s', { skip: skip || skipUnlessLong }, async t => {
  const { outputs } = await perform(t, `${writeMapped('mapped', false)}; echo new >file; sleep 36`, totalLoss, 'cat *')
  t.equal(outputs[1], 'new\nnew\n')
})

t.test('a volume holds its size, and faults take its space and fail its syncs', { skip }, async t => {
  const { outputs } = await perform(
    t,
    'head -c 9M /dev/zero >big; du -m big',
    { restart: 'kill' },
    'stat -fc "%b %a" .; fallocate -l 1M more; rm big; head -c 7M /dev/zero >big && echo fits',
    { isFull: true, failShare: 1 },
    'echo x 1<>big && echo overwritten; head -c 1 big >>more; sync big',
    {},
    'echo x >>more; sync big'
  )
  t.match(outputs, [
    /No space.*\n8\tbig/,
    /^2048 0\n.*No space.*\nfits/,
    /^overwritten\n.*No space.*\n.*Input\/output error/,
    /^$/
  ])
})

t.test('opening and closing a file does not save its mapped pages', { skip }, async t => {
  const { outputs } = await perform(t, `${writeMapped('mapped', false)}; cat mapped`, totalLoss, 'cat mapped')
  t.strictSame(outputs, ['new\n', 'old\n'])
})

t.test(
  'a full volume takes writes to the reserved blocks of a sparse file, but not to its holes',
  { skip },
  async t => {
    const write =
      'for at in 3 300 300; do echo x | dd of=f bs=4K seek=$at conv=notrunc status=none && echo fits; done; du -k f'
    const { outputs } = await perform(
      t,
      'truncate -s 8M f; fallocate -l 1M f',
      { restart: 'kill' },
      { isFull: true },
      write
    )
    t.match(outputs[1], /^fits\n(.*No space.*\n){2}1024\tf/)
  }
)

t.test('direct writes fail on a failed disk, and wait for a slow one', { skip }, async t => {
  const write = 'echo new | dd of=f oflag=direct conv=notrunc,sync status=none'
  const slowWrite = `(${write}; touch written) & sleep 0.2; ls`
  const { outputs } = await perform(
    t,
    'echo old >f',
    { failShare: 1 },
    `${write}; cat f`,
    { delayMs: 3_600_000 },
    slowWrite
  )
  t.match(outputs, [/^$/, /Input\/output error\nold\n$/, /^f\n$/])
})

t.test('mapped pages that were dirty before the volume filled up are kept', { skip }, async t => {
  const { outputs } = await perform(
    t,
    writeMapped('sparse', false, 'truncate -s 4 '),
    { isFull: true },
    { restart: 'kill' },
    'cat sparse'
  )
  t.equal(outputs[1], 'new\n')
})

t.test('the space of a deleted file is free as soon as it is closed', { skip }, async t => {
  // O_PATH makes the kernel remember the inode without opening it.
  const script = `head -c 4M /dev/zero >f; perl -e 'sysopen P, "f", 010000000; open F, "f"; unlink "f";
    system "stat -fc %a ."; close F; system "stat -fc %a ."'`
  const [whileOpen, afterwards] = (await perform(t, script)).outputs[0].split('\n').map(Number)
  t.equal(afterwards - whileOpen, 1024)
})

t.test('a slow sync holds up neither other files nor the end of the node', { skip }, async t => {
  const { outputs } = await perform(
    t,
    { delayMs: 3_600_000 },
    'touch a; (sync a; touch synced) & sleep 0.2; echo b >b; ls'
  )
  t.equal(outputs[0], 'a\nb\n')
})

t.test('a rollback does not follow a symlink that has replaced a directory', { skip }, async t => {
  const script =
    'echo outside >"$PLAIN/f"; mkdir d; echo new >d/f; mv d moved; ln -s "$PLAIN" d; seq 300 | xargs touch; sync .'
  const { outputs } = await perform(t, script, totalLoss, 'cat "$PLAIN/f" moved/f')
  t.equal(outputs[1], 'outside\n')
})

t.test('the seed decides which syncs fail', { skip }, async t => {
  const random = seededRandom(1)
  const { outputs } = await perform(
    t,
    { failShare: 0.5 },
    'touch f; for i in $(seq 20); do sync f 2>/dev/null; printf $?; done'
  )
  t.equal(outputs[0].trim(), Array.from({ length: 20 }, () => Number(random() < 0.5)).join(''))
})
