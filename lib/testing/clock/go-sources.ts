// The Go code that makes a program follow a cluster's clock: files that are added to the standard library, and lines
// that are changed in it.
//
// lib/hosts/threads/control/connect-program-to-clock.ts describes the protocol. Without a cluster, both offsets stay 0
// and the program behaves as usual.

import { httpCalls, runtimeCalls, socketCalls } from './go-call-sources.js'
import { dialOnUnix, dialOnWindows } from './go-socket-sources.js'
import { testing, testingUnix } from './go-testing-sources.js'

/**
 * The Go releases that the overlay works with, which are those that the Go project supports. The code below uses
 * internals of the Go runtime, so test each new release before you add it.
 */
export const goReleases = ['1.26', '1.27']

export interface GoEdit {
  /** The path below GOROOT/src. */
  readonly file: string
  /** Text that occurs exactly once in the file. */
  readonly old: string
  readonly replacement: string
}

const append = (file: string, old: string, added: string): GoEdit => ({ file, old, replacement: `${old} ${added}` })
const socketEdits = (file: string, buffer: string, connect: string): GoEdit[] => [
  append(file, 'type FD struct {', 'kabuki kabukiSocket;'),
  append(
    file,
    `func (fd *FD) Read(${buffer} []byte) (int, error) {`,
    'if !fd.isFile { defer kabukiEndRead(fd.kabuki.beginRead()) }'
  ),
  append(file, `func (fd *FD) Write(${buffer} []byte) (int, error) {`, 'if !fd.isFile { defer fd.kabuki.endWrite() }'),
  append(file, `func (fd *FD) ${connect} error {`, 'defer kabukiEndCall(fd.kabuki.beginConnect())')
]

/** No edit adds a line, so stack traces keep their line numbers. */
export const goEdits: readonly GoEdit[] = [
  append('runtime/time_nofake.go', 'return nanotime1()', '+ kabukiSkipped.Load()'),
  { file: 'runtime/time.go', old: 'return time_now()', replacement: 'return kabukiNow()' },
  append(
    'runtime/time.go',
    'func timeSleep(ns int64) {',
    'if ns >= 1e9 && kabukiOnSleep != nil && getg().bubble == nil { kabukiOnSleep(ns) }'
  ),
  ...socketEdits('internal/poll/fd_unix.go', 'p', 'WaitWrite()'),
  {
    file: 'net/http/client.go',
    old: 'resp, err = rt.RoundTrip(req)',
    replacement: 'resp, err = kabukiRoundTrip(rt, req)'
  },
  // TLS must use real time, because the API server issues and checks certificates in real time, and envtest's
  // certificates are valid for only a week.
  { file: 'crypto/tls/common.go', old: 't = time.Now\n', replacement: 't = kabukiRealNow\n' },
  append(
    'testing/testing.go',
    'm.timer = time.AfterFunc(*timeout, func() {',
    'if kabukiPostponed(m, deadline) { return }'
  ),
  {
    file: 'testing/testing.go',
    old: 'deadline = t.tstate.deadline',
    replacement: 'deadline = kabukiPostpone(t.tstate.deadline)'
  },
  // Benchmarks and the durations of tests are measured in real time.
  { file: 'testing/testing_other.go', old: 'now: time.Now()', replacement: 'now: kabukiRealNow()' },
  { file: 'testing/testing_other.go', old: 'time.Since(b.now)', replacement: 'kabukiRealNow().Sub(b.now)' }
]

/** These edits are needed only to build for Windows. */
export const goEditsForWindows: readonly GoEdit[] = socketEdits(
  'internal/poll/fd_windows.go',
  'buf',
  'ConnectEx(ra syscall.Sockaddr)'
)

const runtime = `package runtime

import (
	"internal/runtime/atomic"
	_ "unsafe"
)

var (
	// How far the monotonic clock and the wall clock are ahead of the machine's. Only the wall clock can be set back.
	kabukiSkipped, kabukiAhead atomic.Int64
	// The number of reads and writes on network connections.
	kabukiTransfers atomic.Int64
	kabukiFollows   atomic.Bool
	kabukiOnSleep   func(int64)
)

// A system call or a network call that has lasted this long is waiting for something else, such as a child process or an event.
const kabukiBlockedNs = 2e9

func kabukiNow() (int64, int32, int64) {
	sec, nsec, mono := time_now()
	if ahead := kabukiAhead.Load(); ahead != 0 {
		all := sec*1e9 + int64(nsec) + ahead
		sec, nsec = all/1e9, int32(all%1e9)
	}
	return sec, nsec, mono + kabukiSkipped.Load()
}

// A synctest bubble has its own clock, which the cluster does not move.
//
//go:linkname kabukiOffsets
func kabukiOffsets() (skipped, ahead int64) {
	if getg().bubble != nil {
		return 0, 0
	}
	return kabukiSkipped.Load(), kabukiAhead.Load()
}

//go:linkname kabukiTransferred
func kabukiTransferred() { kabukiTransfers.Add(1) }

//go:linkname kabukiWatchSleeps
func kabukiWatchSleeps(f func(int64)) { kabukiOnSleep = f }

// kabukiMove moves both clocks. If transfers is not negative, it does so only if the program is idle and has not used the network since.
//
//go:linkname kabukiMove
func kabukiMove(ahead, by, transfers int64) bool {
	stw := stopTheWorld(stwAllGoroutinesStack)
	ok := transfers < 0 || (transfers == kabukiTransfers.Load() && kabukiIsIdle())
	if ok {
		kabukiFollows.Store(true)
		kabukiAhead.Store(ahead)
		kabukiSkipped.Add(by)
		// Skipped time makes no garbage, so it must not force a collection.
		if memstats.last_gc_nanotime != 0 {
			atomic.Xadd64(&memstats.last_gc_nanotime, by)
		}
	}
	startTheWorld(stw)
	if netpollinited() {
		netpollBreak()
	}
	return ok
}

// kabukiLook stores the due times of the timers in dues and returns their number, or -1 if the program is not idle.
//
//go:linkname kabukiLook
func kabukiLook(dues []int64) (count int, transfers, now int64) {
	// Starting the world polls the network, so goroutines whose data has arrived are runnable in the second round.
	startTheWorld(stopTheWorld(stwAllGoroutinesStack))
	stw := stopTheWorld(stwAllGoroutinesStack)
	isIdle := kabukiIsIdle()
	transfers, now = kabukiTransfers.Load(), nanotime()
	for _, pp := range allp {
		for _, entry := range pp.timers.heap {
			if t := entry.timer; t.state&timerZombie == 0 && t.when > 0 && count < len(dues) {
				isIdle = isIdle && t.when > now
				dues[count] = t.when
				count++
			}
		}
	}
	startTheWorld(stw)
	if !isIdle {
		count = -1
	}
	return
}

// The world must be stopped.
func kabukiIsIdle() bool {
	self, now, isIdle := getg(), nanotime(), gcphase == _GCoff && !kabukiHasCalls()
	forEachGRace(func(gp *g) {
		status := readgstatus(gp) &^ _Gscan
		if gp == self || (status != _Grunnable && status != _Grunning && status != _Gpreempted && status != _Gsyscall) {
			return
		}
		if status == _Gsyscall {
			if funcname(findfunc(gp.startpc)) == "os/signal.loop" {
				return
			}
			// The runtime clears this field when the call returns.
			if gp.waitsince == 0 {
				gp.waitsince = now
			}
			if now-gp.waitsince > kabukiBlockedNs {
				return
			}
		}
		isIdle = isIdle && isSystemGoroutine(gp, false)
	})
	return isIdle
}
`

const osFollower = `//go:build unix || windows

package os

import (
	"sync"
	"sync/atomic"
	"time"
	_ "unsafe"
)

//go:linkname kabukiMove runtime.kabukiMove
func kabukiMove(ahead, by, transfers int64) bool

//go:linkname kabukiLook runtime.kabukiLook
func kabukiLook(dues []int64) (count int, transfers, now int64)

//go:linkname kabukiNanotime runtime.nanotime
func kabukiNanotime() int64

var (
	kabukiConnecting sync.Mutex
	kabukiCluster    atomic.Pointer[File]
)

func init() { kabukiConnect(Getenv("KABUKI_CLOCK")) }

// kabukiConnect returns when the program has the cluster's time. It returns nil if no cluster listens on the socket.
func kabukiConnect(socket string) *File {
	kabukiConnecting.Lock()
	defer kabukiConnecting.Unlock()
	if cluster := kabukiCluster.Load(); cluster != nil || socket == "" {
		return cluster
	}
	cluster, dues := kabukiDial(socket), make([]int64, 512)
	if cluster == nil {
		return nil
	}
	if !kabukiObey(cluster, dues) {
		cluster.Close()
		return nil
	}
	kabukiCluster.Store(cluster)
	go kabukiFollow(cluster, dues)
	return cluster
}

func kabukiFollow(cluster *File, dues []int64) {
	for kabukiObey(cluster, dues) {
	}
	kabukiMove(0, 0, -1)
	kabukiCluster.Store(nil)
	cluster.Close()
}

// kabukiObey reads and answers one command. It returns false when the cluster is gone.
func kabukiObey(cluster *File, dues []int64) bool {
	var bytes [32]byte
	for have := 0; have < len(bytes); {
		n, err := cluster.Read(bytes[have:])
		if err != nil {
			return false
		}
		have += n
	}
	var words [4]int64
	for at, b := range bytes {
		words[at/8] = words[at/8]<<8 | int64(b)
	}
	if command, aheadMs, byMs, transfers := words[0], words[1], words[2], words[3]; command == 1 {
		if kabukiMove(aheadMs*1e6, byMs*1e6, transfers) {
			return kabukiSay(cluster, "moved")
		}
		return kabukiSay(cluster, "busy")
	}
	for range 20 {
		if count, transfers, now := kabukiLook(dues); count >= 0 {
			for at := range dues[:count] {
				dues[at] = dues[at]/1e6 + 1
			}
			return kabukiSay(cluster, "idle", append([]int64{transfers, now / 1e6}, dues[:count]...)...)
		}
		time.Sleep(time.Millisecond)
	}
	return kabukiSay(cluster, "busy")
}

func kabukiSay(cluster *File, word string, numbers ...int64) bool {
	line := []byte(word)
	for _, number := range numbers {
		line = kabukiDigits(append(line, ' '), number)
	}
	_, err := cluster.Write(append(line, '\\n'))
	return err == nil
}

func kabukiDigits(line []byte, number int64) []byte {
	if number >= 10 {
		line = kabukiDigits(line, number/10)
	}
	return append(line, byte('0'+number%10))
}

//go:linkname kabukiSleep
func kabukiSleep(socket string, ns int64) {
	if cluster := kabukiConnect(socket); cluster != nil {
		kabukiSay(cluster, "sleep", kabukiNanotime()/1e6+ns/1e6)
	}
}
`

const tls = `package tls

import (
	"time"
	_ "unsafe"
)

//go:linkname kabukiOffsets runtime.kabukiOffsets
func kabukiOffsets() (skipped, ahead int64)

func kabukiRealNow() time.Time {
	_, ahead := kabukiOffsets()
	return time.Now().Add(-time.Duration(ahead))
}
`

/** The added files, by their path below GOROOT/src. */
export const goFiles: Readonly<Record<string, string>> = {
  'runtime/kabuki.go': runtime,
  'runtime/kabuki_calls.go': runtimeCalls,
  'internal/poll/kabuki.go': socketCalls,
  'os/kabuki_follower.go': osFollower,
  'os/kabuki_unix.go': dialOnUnix,
  'os/kabuki_windows.go': dialOnWindows,
  'net/http/kabuki.go': httpCalls,
  'crypto/tls/kabuki.go': tls,
  'testing/kabuki.go': testing,
  'testing/kabuki_unix.go': testingUnix
}
