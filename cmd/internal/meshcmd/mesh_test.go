package meshcmd

import (
	"testing"
	"time"
)

func TestCheckClock(t *testing.T) {
	if checkClock(time.Date(2106, 1, 1, 0, 0, 0, 0, time.UTC)) == nil {
		t.Error("2106 is accepted")
	}
}
