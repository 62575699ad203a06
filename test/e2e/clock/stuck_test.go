package main

import (
	"fmt"
	"testing"
	"time"
)

func TestStuckAfterADay(t *testing.T) {
	time.Sleep(24 * time.Hour)
	fmt.Println("woke")
	<-time.After(time.Hour)
}
