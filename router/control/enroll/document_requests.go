package enroll

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"sluice/router/control/enroll/internal/overlay"
	"sluice/router/control/measure"
)

// Kinds of requests, which only the CA's site may make.
const (
	previewKind = "document-preview"
	statusKind  = "document-status"
)

// Limits that keep an answer within overlay.MaxReplyToAll.
const (
	maxAnswerLines = 200
	maxAnswerText  = 400
	maxFailureText = 2000
)

// A Preview describes the effects that a document would have at one router.
type Preview struct {
	Changes     []Effect `json:"changes,omitempty"`
	Disconnects []Effect `json:"disconnects,omitempty"`
	Warnings    []string `json:"warnings,omitempty"`    // about the site's own files
	Connections []string `json:"connections,omitempty"` // the connections named by the document's link routes that the router has
}

// An Effect is one line of a Preview, as "sluice check --diff" prints it.
type Effect struct {
	Sign string `json:"sign"`
	What string `json:"what"`
	Text string `json:"text,omitempty"`
}

// A Reach says whether a site has answered.
type Reach string

// The values of Reach.
const (
	Answered Reach = "answered"
	Offline  Reach = "offline"
	TooOld   Reach = "too-old"
	Failed   Reach = "failed" // it is reachable, but could not serve the request
)

// A SiteAnswer is one site's answer to a preview of a draft, or to a request for its status.
type SiteAnswer struct {
	Site  string `json:"site"`
	Reach Reach  `json:"reach"`
	DocumentStatus
	Preview
	Checked  bool     `json:"checked,omitempty"`  // the preview would have refused unsafe access rules
	Omitted  int      `json:"omitted,omitempty"`  // lines that did not fit
	Reattach []string `json:"reattach,omitempty"` // the result of Configurable.StaleAddresses
}

type statusRequest struct {
	Version  int64 `json:"version"`
	Reattach bool  `json:"reattach,omitempty"`
}

// Preview asks every site what a draft would do. The Failure of an answer says why that site would refuse the draft.
func (d Dir) Preview(ctx context.Context, draft Draft) ([]SiteAnswer, error) {
	replies, err := d.Ask(ctx, overlay.Request{Kind: previewKind, To: overlay.ToAll, Body: draft.Content, Secret: draft.Verifiers})
	return previewsOf(replies), err
}

// previewsOf is like answersOf, but counts a preview as failed unless it has checked the access rules.
func previewsOf(replies []overlay.Reply) []SiteAnswer {
	answers := answersOf(replies)
	for i := range answers {
		if a := &answers[i]; a.Reach == Answered && !a.Checked {
			a.Reach, a.Failure = Failed, "the site is older than sluice 0.9; upgrade it to 0.9 first"
		}
	}
	return answers
}

// Await returns each site's status once it has applied or refused a version, or after a few seconds.
func (d Dir) Await(ctx context.Context, version int64) ([]SiteAnswer, error) {
	body, _ := json.Marshal(statusRequest{version, true})
	replies, err := d.Ask(ctx, overlay.Request{Kind: statusKind, To: overlay.ToAll, Body: body})
	return answersOf(replies), err
}

func answersOf(replies []overlay.Reply) []SiteAnswer {
	answers := make([]SiteAnswer, len(replies))
	for i, r := range replies {
		a := &answers[i]
		err := r.Err
		if err == nil {
			err = json.Unmarshal(r.Body, a)
		}
		switch a.Site = r.Site; {
		case err == nil:
			a.Reach = Answered
		case errors.Is(err, overlay.ErrNoAnswer):
			a.Reach = Offline
		case errors.Is(err, overlay.ErrTooOld):
			a.Reach = TooOld
		default:
			a.Reach, a.Failure = Failed, err.Error()
		}
	}
	return answers
}

func (k *documentKeeper) servePreview(_ context.Context, q overlay.Request) ([]byte, error) {
	router := k.member.opts.Router
	if router == nil {
		return nil, overlay.ErrTooOld
	}
	if err := checkDocumentSize(q.Body, q.Secret); err != nil {
		return nil, err
	}
	status, _ := k.member.DocumentStatus()
	a := SiteAnswer{Checked: true, DocumentStatus: DocumentStatus{Version: status.Version, Newest: k.current().Newest().version()}}
	draft := &Document{documentPayload: documentPayload{Content: q.Body, Checked: true}}
	if len(q.Secret) > 0 {
		draft.Verifiers = q.Secret
	}
	var err error
	if a.Preview, err = router.PreviewDocument(k.member.dir, draft); err != nil {
		a.Failure = err.Error()
	}
	return a.encode()
}

func (k *documentKeeper) serveStatus(ctx context.Context, q overlay.Request) ([]byte, error) {
	var want statusRequest
	if err := json.Unmarshal(q.Body, &want); err != nil {
		return nil, err
	}
	a := SiteAnswer{DocumentStatus: k.await(ctx, want.Version)}
	if router := k.member.opts.Router; router != nil && want.Reattach {
		a.Reattach = router.StaleAddresses()
	}
	return a.encode()
}

// await returns the status once a version has been applied or refused, or after documentGrace.
func (k *documentKeeper) await(ctx context.Context, version int64) DocumentStatus {
	if k.current().Newest().version() < version {
		k.notify() // a command may just have written it
	}
	ctx, cancel := context.WithTimeout(ctx, documentGrace)
	defer cancel()
	for {
		k.mu.Lock()
		status := k.status
		changed := k.changed
		k.mu.Unlock()
		if status.Newest >= version && status.Failure != errNoVerifiers.Error() {
			return status
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return status
		}
	}
}

// encode shortens an answer until it fits.
func (a SiteAnswer) encode() ([]byte, error) {
	a.Failure = measure.Cut(a.Failure, maxFailureText)
	for _, list := range [][]Effect{a.Changes, a.Disconnects} {
		for i := range list {
			list[i].What, list[i].Text = measure.Cut(list[i].What, maxAnswerText), measure.Cut(list[i].Text, maxAnswerText)
		}
	}
	for _, list := range [][]string{a.Warnings, a.Reattach} {
		for i := range list {
			list[i] = measure.Cut(list[i], maxAnswerText)
		}
	}
	for n := maxAnswerLines; ; n /= 2 {
		a.Changes, a.Disconnects = keepFirst(a.Changes, n, &a.Omitted), keepFirst(a.Disconnects, n, &a.Omitted)
		a.Warnings, a.Reattach = keepFirst(a.Warnings, n, &a.Omitted), keepFirst(a.Reattach, n, &a.Omitted)
		if data, err := json.Marshal(a); len(data) <= overlay.MaxReplyToAll || n == 1 {
			return data, err
		}
	}
}

func keepFirst[T any](list []T, n int, omitted *int) []T {
	*omitted += max(len(list)-n, 0)
	return list[:min(len(list), n)]
}

// A LaggingSite is reachable, but does not have the newest version in force.
type LaggingSite struct {
	SiteAnswer
	Expected int64
	Since    time.Time
}

const auditInterval = 15 * time.Second

// audit periodically looks for lagging sites, if this site holds the CA. Such sites may run a version that is too old to
// report the problem itself.
func (k *documentKeeper) audit(ctx context.Context) {
	for pause := documentGrace; sleep(ctx, pause); pause = auditInterval {
		var found []LaggingSite
		if newest := k.current().Newest(); newest != nil && k.member.isCA() {
			found = k.findLagging(ctx, newest.Version)
		}
		k.mu.Lock()
		for i := range found {
			if at := slices.IndexFunc(k.lagging, func(l LaggingSite) bool { return l.Site == found[i].Site }); at >= 0 {
				found[i].Since = k.lagging[at].Since
			}
		}
		k.lagging = found
		k.mu.Unlock()
	}
}

func (k *documentKeeper) findLagging(ctx context.Context, version int64) (found []LaggingSite) {
	self, _ := Identity(k.member.cert.Load())
	body, _ := json.Marshal(statusRequest{Version: version})
	for _, a := range answersOf(k.member.node.Ask(ctx, overlay.Request{Kind: statusKind, To: overlay.ToAll, Body: body})) {
		if a.Site != self && (a.Reach == TooOld || (a.Reach == Answered && a.Version < version)) {
			found = append(found, LaggingSite{a, version, time.Now()})
		}
	}
	return found
}
