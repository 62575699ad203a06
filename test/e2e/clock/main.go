// This program uses the kinds of timers that operators use. clock-following-programs-skip-ahead.long.test.ts has an equivalent in JavaScript.
package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

func main() {
	began := time.Now()
	say := func(what string) { fmt.Println(what, int(time.Since(began).Minutes())) }
	fmt.Println("year", began.Year())
	if len(os.Args) == 1 {
		time.Sleep(10 * time.Millisecond)
		say("slept")
		return
	}
	time.Sleep(time.Hour)
	sum := 0
	for at := range 500_000_000 {
		sum += at % 7
	}
	say(fmt.Sprint("computed ", sum > 0))
	response, _ := (&http.Client{Timeout: 30 * time.Second}).Get(os.Args[1])
	_, err := io.ReadAll(response.Body)
	say(fmt.Sprint("fetched ", err == nil))
	connection, _ := net.Dial("tcp", strings.TrimPrefix(os.Args[1], "http://"))
	connection.Write([]byte("GET / HTTP/1.0\r\n\r\n"))
	connection.Read(make([]byte, 1))
	say("called")
	for range 10 {
		time.Sleep(50 * time.Millisecond)
	}
	say("polled")
	for range time.Tick(10 * time.Hour) {
		say("tick")
	}
}
