package overlay

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// These errors say why a site has not served a request. Their texts are written to follow the site's name.
var (
	ErrNoAnswer = errors.New("did not answer")
	ErrTooOld   = errors.New("runs a version of sluice that is too old for this")
	ErrBusy     = errors.New("is busy with other requests; try again")
	ErrDenied   = errors.New("does not accept this request from this site")
	ErrNoCA     = errors.New("holds the mesh's CA, but cannot be reached")
)

// codes are the names of those errors in frames.
var codes = map[string]error{"no-answer": ErrNoAnswer, "too-old": ErrTooOld, "busy": ErrBusy, "denied": ErrDenied, "no-ca": ErrNoCA}

const codeFailed = "failed" // any other error

// A Reply is a site's answer to a request, or the reason why there is none.
type Reply struct {
	Site string
	Body []byte
	Err  error // an error from another site keeps its text, but matches errors.Is only if it is one of this package's errors
}

func codeOf(err error) string {
	if err == nil {
		return ""
	}
	for code, known := range codes {
		if errors.Is(err, known) {
			return code
		}
	}
	return codeFailed
}

type remoteError struct {
	text  string
	known error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.known }

func replyFrame(site string, body []byte, err error) frame {
	if err != nil {
		return frame{Op: opReply, Name: site, Code: codeOf(err), Error: truncate(err.Error())}
	}
	return frame{Op: opReply, Name: site, body: body}
}

func (f *frame) reply() Reply { return Reply{Site: f.Name, Body: f.body, Err: f.err()} }

func (f *frame) err() error {
	switch known := codes[f.Code]; {
	case f.Code == "":
		return nil
	case f.Error != "":
		return remoteError{f.Error, known}
	case known != nil:
		return known
	}
	return errors.New("has failed")
}

func truncate(text string) string {
	if len(text) > maxErrorText {
		return strings.ToValidUTF8(text[:maxErrorText-len("...")], "") + "..."
	}
	return text
}

func tooLarge(size, limit int) error {
	return fmt.Errorf("a message of %d bytes exceeds the limit of %d", size, limit)
}

type replyJSON struct {
	Site  string `json:"site"`
	Body  []byte `json:"body,omitempty"`
	Code  string `json:"code,omitempty"`
	Error string `json:"error,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (r Reply) MarshalJSON() ([]byte, error) {
	f := replyFrame(r.Site, r.Body, r.Err)
	return json.Marshal(replyJSON{f.Name, f.body, f.Code, f.Error})
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *Reply) UnmarshalJSON(data []byte) error {
	var j replyJSON
	err := json.Unmarshal(data, &j)
	f := frame{Name: j.Site, body: j.Body, Code: j.Code, Error: j.Error}
	*r = f.reply()
	return err
}
