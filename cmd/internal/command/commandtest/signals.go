package commandtest

import (
	"os"
	"os/signal"
)

// StartSignalHandling starts the goroutines of os/signal. A test calls it before it runs a command in fake time, because
// they must not belong to a synctest bubble.
func StartSignalHandling() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, os.Interrupt)
	signal.Stop(c)
}
