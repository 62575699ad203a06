package main

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestStuckAfterADay(t *testing.T) {
	began := time.Now()
	synctest.Test(t, func(*testing.T) { time.Sleep(1000 * time.Hour) })
	time.Sleep(24 * time.Hour)
	deadline, _ := t.Deadline()
	fmt.Println("woke", int(time.Since(began).Hours()), time.Until(deadline) > 0)
	<-time.After(time.Hour)
}
