// The Go code that is added to the package `testing`. It skips a test's sleeps, and keeps timeouts and measurements in
// real time.

export const testing = `package testing

import (
	"time"
	_ "unsafe"
)

//go:linkname kabukiOffsets runtime.kabukiOffsets
func kabukiOffsets() (skipped, ahead int64)

func kabukiRealNow() time.Time {
	skipped, _ := kabukiOffsets()
	return time.Now().Add(-time.Duration(skipped))
}

// kabukiPostpone adds the skipped time to a deadline.
func kabukiPostpone(deadline time.Time) time.Time {
	if skipped, _ := kabukiOffsets(); !deadline.IsZero() {
		return deadline.Add(time.Duration(skipped))
	}
	return deadline
}

// kabukiPostponed keeps the -timeout of go test in real time. m.timer was set long before, but the race detector cannot know that.
//
//go:norace
func kabukiPostponed(m *M, deadline time.Time) bool {
	left := time.Until(kabukiPostpone(deadline))
	if left > 0 {
		m.timer.Reset(left)
	}
	return left > 0
}
`

export const testingUnix = `//go:build unix

package testing

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
	_ "unsafe"
)

//go:linkname kabukiWatchSleeps runtime.kabukiWatchSleeps
func kabukiWatchSleeps(func(int64))

//go:linkname kabukiSleep os.kabukiSleep
func kabukiSleep(socket string, ns int64)

// The API server of kabuki envtest inherits the variable, and listens on that socket.
func init() {
	if !Testing() {
		return
	}
	socket := filepath.Join(os.TempDir(), "kabuki-clock-"+strconv.Itoa(os.Getpid())+"-"+strconv.FormatInt(time.Now().UnixNano(), 36))
	os.Setenv("KABUKI_TEST_CLOCK", socket)
	kabukiWatchSleeps(func(ns int64) {
		if _, file, _, _ := runtime.Caller(2); strings.HasSuffix(file, "_test.go") {
			kabukiSleep(socket, ns)
		}
	})
}
`
