package enroll

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"sync"
	"time"

	"sluice/router/base/platform"
	"sluice/router/control/enroll/internal/overlay"
	"sluice/router/control/files"
	"sluice/router/control/measure"
)

// A command sends requests to its router through files, as it does for everything else. That needs no port and no AMQP
// rights, and works wherever the directory is visible. The command creates ID.request. The router removes that file, and
// creates ID.reply.
const (
	requestSuffix = ".request"
	replySuffix   = ".reply"
	// runningFile is locked by the router. Its content means nothing.
	runningFile = "router.lock"

	requestPoll   = 250 * time.Millisecond // by the router
	replyPoll     = 20 * time.Millisecond  // by the command
	startGrace    = 2 * requestPoll        // for a router that has only just started
	pickupTimeout = 10 * time.Second       // for the router to take a request, and again to deliver the reply
	askTimeout    = 10 * time.Second       // if the context has no deadline
	// mailboxLifetime is the age at which the files of a command that was killed are removed.
	mailboxLifetime = 2*pickupTimeout + overlay.MaxTimeout
	maxCommands     = 8 // served at once
	maxRequestFile  = 2 * overlay.MaxSize
	maxReplyFile    = 2 * maxSites * overlay.MaxReplyToAll
)

// mailboxFile matches the names of request and reply files, including their temporary names while they are written.
var mailboxFile = regexp.MustCompile(`^(\.?[A-Z2-7]{26})(\.request|\.reply)(\.\d+)?$`)

// ErrNotRunning says that no router serves the directory.
var ErrNotRunning = errors.New("this site's router is not running")

// A commandRequest is the content of a request file.
type commandRequest struct {
	overlay.Request
	Timeout time.Duration `json:"timeoutNs"`
	Created time.Time     `json:"created"` // a file from a backup is not served
}

// Ask sends a request to other sites through the router that runs on d, as [overlay.Node.Ask] describes. The deadline of ctx
// is the time that the sites get to answer; Ask itself may take a little longer. The caller must not hold d's lock.
func (d Dir) Ask(ctx context.Context, q overlay.Request) ([]overlay.Reply, error) {
	c := commandRequest{Request: q, Timeout: askTimeout}
	if deadline, ok := ctx.Deadline(); ok {
		c.Timeout = min(time.Until(deadline), overlay.MaxTimeout)
	}
	for began := time.Now(); !mayBeLocked(d.Path(runningFile)); time.Sleep(replyPoll) {
		if time.Since(began) > startGrace {
			return nil, d.notRunning()
		}
	}
	c.Created = time.Now()
	if size := len(q.Body) + len(q.Secret); size > overlay.MaxSize {
		return nil, fmt.Errorf("a request of %d bytes exceeds the limit of %d", size, overlay.MaxSize)
	}
	id := rand.Text()
	request := d.Path(id + requestSuffix)
	reply := d.Path(id + replySuffix)
	if err := files.Create(request, encodeJSON(c), fileMode); err != nil {
		return nil, err
	}
	defer func() { _, _ = os.Remove(request), os.Remove(reply) }()
	for !d.Has(id + replySuffix) {
		switch waited := time.Since(c.Created); {
		case errors.Is(ctx.Err(), context.Canceled):
			return nil, ctx.Err()
		case !mayBeLocked(d.Path(runningFile)) && !d.Has(id+replySuffix), waited > pickupTimeout && os.Remove(request) == nil:
			return nil, d.notRunning()
		case waited > 2*pickupTimeout+c.Timeout:
			return nil, errors.New("this site's router has not answered; see its log")
		}
		time.Sleep(replyPoll)
	}
	return readReplies(reply)
}

func (d Dir) notRunning() error {
	return fmt.Errorf("%w; "+platform.StartRemedy, ErrNotRunning, measure.Argument(d.Path(ConfigFile)))
}

func readReplies(path string) (replies []overlay.Reply, err error) {
	data, err := files.Read(path, maxReplyFile)
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(data, &replies) != nil || len(replies) == 0 {
		return nil, errors.New("this site's router has not understood the request; see its log, and use the same version of sluice for both")
	}
	return replies, nil
}

// serveCommands answers request files until ctx is done.
func (m *Member) serveCommands(ctx context.Context) {
	var wg sync.WaitGroup
	slots, unlock := make(chan struct{}, maxCommands), m.dir.markRunning()
	defer func() {
		wg.Wait()
		if unlock != nil {
			unlock()
		}
	}()
	for sleep(ctx, requestPoll) {
		if unlock != nil && !m.dir.Has(runningFile) { // the file has been deleted, so the lock is useless
			unlock()
			unlock = nil
		}
		if unlock == nil { // the directory may have become writable
			unlock = m.dir.markRunning()
		}
		for _, id := range m.dir.pendingRequests() {
			if len(slots) == cap(slots) {
				break
			}
			data, err := files.Read(m.dir.Path(id+requestSuffix), maxRequestFile)
			if os.Remove(m.dir.Path(id+requestSuffix)) != nil { // the command has withdrawn the request
				continue
			}
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				m.serveCommand(ctx, id, data, err)
			})
		}
	}
}

// markRunning creates and locks runningFile. It returns the function that unlocks it, or nil if it has failed.
func (d Dir) markRunning() (unlock func()) {
	if d.create(runningFile, nil) != nil {
		return nil
	}
	return lockShared(d.Path(runningFile))
}

// pendingRequests returns the IDs of the request files in d. It also removes old files that killed commands have left.
func (d Dir) pendingRequests() (ids []string) {
	entries, _ := os.ReadDir(string(d)) // the command reports that nothing answers
	for _, e := range entries {
		match := mailboxFile.FindStringSubmatch(e.Name())
		switch {
		case match == nil:
		case match[2] == requestSuffix && match[3] == "":
			ids = append(ids, match[1])
		case abandoned(e):
			_ = os.Remove(d.Path(e.Name()))
		}
	}
	return ids
}

func abandoned(e fs.DirEntry) bool {
	info, err := e.Info()
	return err == nil && time.Since(info.ModTime()) > mailboxLifetime
}

// serveCommand makes the request of a command, and writes the reply file. data and err are the result of reading the request
// file.
func (m *Member) serveCommand(ctx context.Context, id string, data []byte, err error) {
	var (
		c       commandRequest
		replies []overlay.Reply
	)
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	switch {
	case err != nil:
		m.opts.Log.Error().Err(err).Str("file", id+requestSuffix).Msg("cannot read the request of a command")
	case time.Since(c.Created).Abs() > 2*pickupTimeout: // the command has stopped waiting
		return
	default:
		_ = m.reload() // the command may be quicker than the watcher, which reports a failure
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		replies = m.node.Ask(ctx, c.Request)
	}
	if ctx.Err() != nil { // the command learns that the router has stopped
		return
	}
	if err := files.Create(m.dir.Path(id+replySuffix), encodeJSON(replies), fileMode); err != nil {
		m.opts.Log.Error().Err(err).Msg("cannot answer a command")
	}
}
