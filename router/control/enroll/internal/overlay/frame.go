package overlay

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"time"
)

// An op says what a frame is for. Frames with an unknown op are ignored, so that later versions can add ops.
type op string

const (
	opPush  op = "push"  // a CRL that was not asked for
	opFetch op = "fetch" // a call for the item Name
	opOffer op = "offer" // a call that is answered if the flooded request is new to the peer
	opAsk   op = "ask"   // a call with a request
	opReply op = "reply" // one answer to a call
	opDone  op = "done"  // the end of a call
)

// A frame without fields is a heartbeat.
type frame struct {
	State *state `json:"state,omitempty"`

	Op   op     `json:"op,omitempty"`
	Call uint64 `json:"call,omitempty"` // chosen by the caller
	Name string `json:"name,omitempty"` // of an item, the kind of a request, or the site that replies

	Flood   string   `json:"flood,omitempty"` // identifies a request that is not for the CA
	To      string   `json:"to,omitempty"`
	Path    []string `json:"path,omitempty"` // the origin, and the sites that have relayed the request
	Edge    bool     `json:"edge,omitempty"` // the origin is an edge site
	Timeout int64    `json:"timeoutMs,omitempty"`

	Code  string `json:"code,omitempty"` // an error, as a key of codes, or codeFailed
	Error string `json:"error,omitempty"`

	BodySize   uint32 `json:"bodySize,omitempty"`
	SecretSize uint32 `json:"secretSize,omitempty"`
	// body and secret follow the JSON unencoded, so that all connections can share one copy of them.
	body, secret []byte
}

// state holds the item numbers and the route to the CA that a site announces to a neighbour.
type state struct {
	Items map[string]uint64 `json:"items,omitempty"`
	Route *route            `json:"route,omitempty"` // absent if the site has no route, or is an edge site
}

func (f *frame) size() int { return len(f.body) + len(f.secret) }

func writeFrame(c net.Conn, f frame) error {
	f.BodySize = uint32(len(f.body))
	f.SecretSize = uint32(len(f.secret))
	header, err := json.Marshal(f)
	if err != nil {
		return err
	}
	_ = c.SetWriteDeadline(time.Now().Add(idleTimeout))
	for _, part := range [][]byte{append(binary.BigEndian.AppendUint32(nil, uint32(len(header))), header...), f.body, f.secret} {
		if len(part) > 0 && err == nil {
			_, err = c.Write(part)
		}
	}
	return err
}

// readFrame reads one frame. It also returns the size of its header, body and secret, in bytes.
func readFrame(r io.Reader) (f frame, n int, err error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return f, 0, err
	}
	if size > maxHeader {
		return f, 0, fmt.Errorf("a message of %d bytes exceeds the limit of %d", size, maxHeader)
	}
	header, err := readBytes(r, size)
	if err != nil {
		return f, 0, err
	}
	if err := json.Unmarshal(header, &f); err != nil {
		return f, 0, err
	}
	if total := uint64(f.BodySize) + uint64(f.SecretSize); total > MaxSize {
		return f, 0, fmt.Errorf("a message of %d bytes exceeds the limit of %d", total, MaxSize)
	}
	if f.body, err = readBytes(r, f.BodySize); err == nil {
		f.secret, err = readBytes(r, f.SecretSize)
	}
	return f, len(header) + f.size(), err
}

// readBytes reads size bytes. It allocates as they arrive, and does not trust the size that the peer has announced.
func readBytes(r io.Reader, size uint32) ([]byte, error) {
	if size == 0 {
		return nil, nil
	}
	data, err := io.ReadAll(io.LimitReader(r, int64(size)))
	if err == nil && len(data) < int(size) {
		err = io.ErrUnexpectedEOF
	}
	return data, err
}
