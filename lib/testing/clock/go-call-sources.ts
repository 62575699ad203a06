// The Go code that tracks network calls in flight. A program that waits for a response is not idle.

export const runtimeCalls = `package runtime

import (
	"internal/runtime/atomic"
	"internal/stringslite"
	_ "unsafe"
)

// Each call in flight has a slot with the real time until which it counts as work.
var kabukiCalls [256]atomic.Int64

// kabukiBeginCall returns the arguments for kabukiEndCall. To continue an earlier call, pass its until instead of 0.
//
//go:linkname kabukiBeginCall
func kabukiBeginCall(until int64) (int, int64) {
	if !kabukiFollows.Load() {
		return 0, 0
	}
	now := nanotime1()
	if until == 0 {
		until = now + kabukiBlockedNs
	}
	for slot := range kabukiCalls {
		if old := kabukiCalls[slot].Load(); old < now && kabukiCalls[slot].CompareAndSwap(old, until) {
			return slot, until
		}
	}
	return 0, 0
}

//go:linkname kabukiEndCall
func kabukiEndCall(slot int, until int64) { kabukiCalls[slot].CompareAndSwap(until, 0) }

func kabukiHasCalls() bool {
	now := nanotime1()
	for slot := range kabukiCalls {
		if kabukiCalls[slot].Load() >= now {
			return true
		}
	}
	return false
}

// kabukiCaller identifies the goroutine. It returns 0 for the reader of an HTTP/2 connection, whose writes are only acknowledgements.
//
//go:linkname kabukiCaller
func kabukiCaller() uint64 {
	if gp := getg(); kabukiFollows.Load() && stringslite.Index(funcname(findfunc(gp.startpc)), "newClientConn") < 0 {
		return gp.goid
	}
	return 0
}
`

const callImports = `//go:linkname kabukiBeginCall runtime.kabukiBeginCall
func kabukiBeginCall(until int64) (int, int64)

//go:linkname kabukiEndCall runtime.kabukiEndCall
func kabukiEndCall(slot int, until int64)`

/** In any protocol, a goroutine that writes to a server and then reads from it is waiting for a response. */
export const socketCalls = `package poll

import (
	"sync/atomic"
	_ "unsafe"
)

${callImports}

//go:linkname kabukiTransferred runtime.kabukiTransferred
func kabukiTransferred()

//go:linkname kabukiCaller runtime.kabukiCaller
func kabukiCaller() uint64

const kabukiClient, kabukiServer = 1, 2

type kabukiSocket struct {
	// The goroutine that has written since the last read.
	writer atomic.Uint64
	// The first use decides the role. A client connects or writes, and a server reads.
	role atomic.Int64
}

func (s *kabukiSocket) beginConnect() (int, int64) {
	s.role.CompareAndSwap(0, kabukiClient)
	return kabukiBeginCall(0)
}

func (s *kabukiSocket) endWrite() {
	s.role.CompareAndSwap(0, kabukiClient)
	s.writer.Store(kabukiCaller())
	kabukiTransferred()
}

func (s *kabukiSocket) beginRead() (int, int64) {
	s.role.CompareAndSwap(0, kabukiServer)
	if writer := s.writer.Swap(0); writer != 0 && s.role.Load() == kabukiClient && writer == kabukiCaller() {
		return kabukiBeginCall(0)
	}
	return 0, 0
}

func kabukiEndRead(slot int, until int64) {
	kabukiTransferred()
	kabukiEndCall(slot, until)
}
`

export const httpCalls = `package http

import (
	"io"
	_ "unsafe"
)

${callImports}

func kabukiRoundTrip(rt RoundTripper, req *Request) (*Response, error) {
	slot, until := kabukiBeginCall(0)
	defer kabukiEndCall(slot, until)
	response, err := rt.RoundTrip(req)
	if until != 0 && response != nil && response.StatusCode == StatusOK && response.Body != nil && response.Body != NoBody && !req.URL.Query().Has("watch") {
		response.Body = kabukiBody{response.Body, until}
	}
	return response, err
}

type kabukiBody struct {
	io.ReadCloser
	until int64
}

func (body kabukiBody) Read(p []byte) (int, error) {
	defer kabukiEndCall(kabukiBeginCall(body.until))
	return body.ReadCloser.Read(p)
}
`
