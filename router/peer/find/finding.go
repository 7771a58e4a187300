package find

import (
	"cmp"
	"fmt"
	"strings"

	"sluice/links"
)

// maxName is the maximum length of each name in a Finding, in bytes.
const maxName = 1 << 10

// A Finding says where one router has a message. It has nothing of the message's content. Routers exchange it as JSON.
type Finding struct {
	Router  string `json:"router"`
	Address string `json:"address"` // for a subscription, its public name
	// Topic is set for a subscription. It is the topic of the message if this router has published it, and otherwise the pattern.
	Topic string      `json:"topic,omitempty"`
	State links.Stage `json:"state"`
	Count int         `json:"count"` // of the messages, which is more than 1 only for links.StageUnidentified

	Ahead    int    `json:"ahead,omitempty"`    // messages before it in its queue
	Receiver string `json:"receiver,omitempty"` // the container or router that it is bound to
	AgeMS    *int64 `json:"age_ms,omitempty"`   // since it has arrived at this router

	Stored     bool `json:"stored,omitempty"` // this router has it on its disk
	DeadLetter bool `json:"dead_letter,omitempty"`

	// Text is the result of Describe. Only the client's router sets it.
	Text string `json:"text,omitempty"`
}

// Source returns the address or pattern from which a user must be allowed to receive in order to see f.
func (f *Finding) Source() string { return cmp.Or(f.Topic, f.Address) }

// Clipped returns f with names of bounded length, which share no memory with a message, and without its Text.
func (f *Finding) Clipped() Finding {
	clip := func(s string) string { return strings.Clone(s[:min(len(s), maxName)]) }
	c := *f
	c.Router, c.Address, c.Topic, c.Receiver = clip(f.Router), clip(f.Address), clip(f.Topic), clip(f.Receiver)
	c.State, c.Text = links.Stage(clip(string(f.State))), ""
	return c
}

// Bytes returns about how much memory the names of f take.
func (f *Finding) Bytes() int64 {
	return int64(len(f.Router) + len(f.Address) + len(f.Topic) + len(f.State) + len(f.Receiver))
}

// Describe says where the message is, in the words that the command and the console show.
func (f *Finding) Describe() string {
	text := f.place()
	if f.DeadLetter {
		text = "dead letter, " + text
	}
	if f.Stored && f.State != links.StageOnDisk {
		text += "; also on disk"
	}
	return text
}

func (f *Finding) place() string {
	switch f.State {
	case links.StageArriving:
		return "arriving from its sender"
	case links.StageAwaitsDisk:
		return "waiting for the disk" + f.position("job")
	case links.StageOnDisk:
		return "on disk" + f.position("job")
	case links.StageAwaitsJob:
		return "waiting for an earlier job to finish"
	case links.StageWaiting:
		return "waiting" + f.position("message")
	case links.StageSending:
		return "being sent to the receiver " + f.Receiver
	case links.StageAtReceiver:
		return "at the receiver " + f.Receiver + ", which has not settled it"
	case links.StageForwarded:
		return "passed on to the router " + f.Receiver + ", without an outcome yet"
	case links.StagePaused:
		return "paused until its next attempt"
	case links.StageGivenUp:
		return "given up, and waiting for room at its dead-letter address"
	case links.StageFinished:
		return "finished: it was done, became a dead letter or was given up"
	case links.StageUnidentified:
		return plural(f.Count, "message") + " in transit could not be examined"
	}
	return string(f.State) // of a newer release
}

func (f *Finding) position(noun string) string {
	if f.Ahead == 0 {
		return ", first in line"
	}
	return " behind " + plural(f.Ahead, noun)
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
