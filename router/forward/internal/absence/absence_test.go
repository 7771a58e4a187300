package absence

import (
	"testing"
	"time"
)

func TestWait(t *testing.T) {
	type row = [FromClient + 1]time.Duration // by Message
	var (
		plain  = Address{}
		queue  = Address{WorkQueue: true}
		single = Address{WorkQueue: true, SingleActive: true}
		anyone = []Receiver{Gone, MayPoll, Polls, Reconnects}
		jobs   = row{FromClient: Forever}
	)
	for _, c := range []struct {
		Address
		receivers []Receiver
		want      row
	}{
		{plain, []Receiver{Gone}, row{}},
		{plain, []Receiver{MayPoll, Polls}, row{Short, Short, Long, Long, Long}},
		{plain, []Receiver{Reconnects}, row{Reconnect, Short, Long, Long, Long}},
		{Address{NoVacancy: true}, anyone, row{}},
		{queue, []Receiver{Gone, MayPoll, Reconnects}, jobs},
		{queue, []Receiver{Polls}, row{Short, Short, Long, Long, Forever}},
		{Address{WorkQueue: true, NoVacancy: true}, anyone, jobs},
		{single, anyone, row{0, 0, 0, Forever, Forever}},
		{Address{SingleActive: true}, anyone, row{}}, // it has been replaced, or its router stops
	} {
		for _, r := range c.receivers {
			for m, want := range c.want {
				if got := Wait(c.Address, r, Message(m)); got != want {
					t.Errorf("%+v, receiver %d, message %d: got %v, want %v", c.Address, r, m, got, want)
				}
			}
		}
	}
}
