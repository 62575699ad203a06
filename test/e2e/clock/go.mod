module example.com/timers

go 1.24.0
