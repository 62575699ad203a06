// The Go code that connects to the clock's socket. `kabukiDial` returns nil if no cluster listens there.

export const dialOnUnix = `//go:build unix

package os

import "syscall"

func kabukiDial(socket string) *File {
	syscall.ForkLock.RLock()
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	syscall.CloseOnExec(fd)
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil
	}
	if syscall.Connect(fd, &syscall.SockaddrUnix{Name: socket}) != nil || syscall.SetNonblock(fd, true) != nil {
		syscall.Close(fd)
		return nil
	}
	return NewFile(uintptr(fd), socket)
}
`

/** lib/runtime/platform/local-sockets.ts describes the address file. */
export const dialOnWindows = `package os

import (
	"internal/stringslite"
	"io"
	"syscall"
	"time"
)

const kabukiPipeBusy = syscall.Errno(231)

func kabukiDial(socket string) *File {
	text, _ := ReadFile(socket)
	address, rest, _ := stringslite.Cut(string(text), "\\n")
	clientSecret, rest, _ := stringslite.Cut(rest, "\\n")
	serverSecret, _, isComplete := stringslite.Cut(rest, "\\n")
	for tries := 0; isComplete && tries < 1000; tries++ {
		cluster, err := OpenFile(address, O_RDWR|syscall.FILE_FLAG_OVERLAPPED, 0)
		if underlyingError(err) == kabukiPipeBusy {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if err != nil {
			break
		}
		response := make([]byte, len(serverSecret))
		cluster.WriteString(clientSecret)
		if io.ReadFull(cluster, response); string(response) == serverSecret {
			return cluster
		}
		cluster.Close()
		break
	}
	return nil
}
`
