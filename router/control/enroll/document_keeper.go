package enroll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/router/control/enroll/internal/overlay"
	"sluice/router/control/files"
	"sluice/router/control/internal/filewatch"
	"sluice/router/control/logging"
)

const (
	// documentGrace is how long a version may take to come into force before that is a problem.
	documentGrace = 5 * time.Second
	documentRetry = 10 * time.Second
	// verifierTimeout is how long a version waits for password verifiers that no neighbour offers.
	verifierTimeout = 30 * time.Second
)

// A Configurable is the router that a Member configures. Calls may be concurrent.
type Configurable interface {
	// ApplyDocument puts a document in force completely. If that fails, it still puts the document's policy and users in
	// force, or else returns an error that wraps ErrOldAccess. It is cheap if the document is in force already. A
	// router that is shutting down returns an error that wraps context.Canceled.
	ApplyDocument(Dir, *Document) error
	// PreviewDocument returns what ApplyDocument would do, or the error that it would fail with.
	PreviewDocument(Dir, *Document) (Preview, error)
	// StaleAddresses returns the addresses whose links must attach again for a change to take effect.
	StaleAddresses() []string
}

// A DocumentStatus says how far a router has come with the mesh's configuration.
type DocumentStatus struct {
	Version int64     `json:"version"`           // the version in force; 0 for none
	Newest  int64     `json:"newest"`            // the newest version that the router has received and tried
	Failure string    `json:"failure,omitempty"` // why Newest is not in force, or not stored
	Since   time.Time `json:"-"`                 // when the failure began
}

// A documentKeeper receives, stores and applies a site's documents. A site passes on the newest document even if its own
// router refuses it.
type documentKeeper struct {
	member *Member
	wake   chan struct{}

	oldAccess atomic.Bool // the newest document has failed with ErrOldAccess

	// The version whose password verifiers are missing, and when the wait for them ends. Only run's goroutine uses these.
	awaited    int64
	awaitedEnd time.Time

	mu      sync.Mutex // guards the fields below; never held during I/O
	docs    Documents
	status  DocumentStatus
	changed chan struct{} // closed after each round
	lagging []LaggingSite // only at the CA

	settled  int64 // see Versions.Document
	complete bool  // no password verifiers were missing in the last round
}

// newDocumentKeeper reads the site's documents, and registers their items and request handlers with the member's overlay.
func newDocumentKeeper(m *Member) (*documentKeeper, error) {
	k := &documentKeeper{member: m, wake: make(chan struct{}, 1), changed: make(chan struct{})}
	l, _ := m.current()
	var err error
	if k.docs, err = m.dir.readDocuments(l, k.entitled()); err != nil {
		return nil, err
	}
	k.settled = k.docs.applied
	// A restored CA may be able to get its documents back only from edge sites. That is safe, because they cannot forge a
	// document.
	m.node.Spread(overlay.Item{Name: documentKind, MaxSize: maxEnvelope, FromEdges: true, Current: k.offerDocument, Accept: k.acceptDocument})
	m.node.Spread(overlay.Item{Name: usersKind, MaxSize: maxVerifiers, FromEdges: true, Secret: true, Current: k.offerVerifiers, Accept: k.acceptVerifiers})
	m.node.Handle(previewKind, overlay.Handler{Serve: k.servePreview})
	m.node.Handle(statusKind, overlay.Handler{Serve: k.serveStatus})
	return k, nil
}

// DocumentStatus returns the state of this router and, at the CA's site, the other sites that are behind.
func (m *Member) DocumentStatus() (DocumentStatus, []LaggingSite) {
	k := m.documents
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.status, k.lagging
}

// RetryDocument asks for the newest document to be applied again, because the local configuration has changed.
func (m *Member) RetryDocument() { m.documents.notify() }

func (k *documentKeeper) notify() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func (k *documentKeeper) entitled() bool {
	l, _ := k.member.current()
	return l.entitles(Identity(k.member.cert.Load()))
}

func (k *documentKeeper) current() Documents {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.docs
}

// add adds documents whose signatures have been verified, and drops password verifiers that the site may no longer hold.
func (k *documentKeeper) add(docs ...*Document) Documents {
	entitled := k.entitled()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.docs.entitled = entitled
	k.docs = k.docs.with(docs...)
	return k.docs
}

func (k *documentKeeper) offerDocument() (uint64, []byte) {
	if d := k.current().Newest(); d != nil {
		return d.number(), d.envelope
	}
	return 0, nil
}

func (k *documentKeeper) acceptDocument(_ overlay.Site, data []byte) error {
	l, _ := k.member.current()
	d, err := parseDocument(data, l.verify)
	if err != nil {
		return err
	}
	if known, _ := k.offerDocument(); d.number() > known {
		k.add(d)
		k.notify()
	}
	return nil
}

func (k *documentKeeper) offerVerifiers() (uint64, []byte) {
	if d := k.current().Newest(); d != nil && !d.LacksVerifiers() {
		return uint64(d.Version), d.Verifiers
	}
	return 0, nil
}

func (k *documentKeeper) acceptVerifiers(_ overlay.Site, data []byte) error {
	for _, d := range k.current().list { // the neighbour may be a version behind
		if d.names(data) {
			if d.LacksVerifiers() {
				k.add(d.withVerifiers(data))
				k.notify()
			}
			return nil
		}
	}
	return errors.New("they are not the users that the CA has signed")
}

// run keeps the file and the router up to date until ctx is done.
func (k *documentKeeper) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { k.audit(ctx) })
	wg.Go(func() {
		filewatch.Run(ctx, []string{k.member.dir.Path(documentFile)}, func() (bool, error) { k.notify(); return false, nil }, nil)
	})
	for {
		_, listChanged := k.member.current()
		var retry <-chan time.Time
		if !k.round(ctx) {
			retry = time.After(documentRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-k.wake:
		case <-listChanged:
		case <-retry:
		}
	}
}

// errNoVerifiers is normal for a short time, because the password verifiers arrive after their document.
var errNoVerifiers = errors.New("its password verifiers have not arrived")

// errLostVerifiers arises if only edge sites without the users have a version, as after the only interior site is restored.
var errLostVerifiers = errors.New(`its users cannot log in, because no connected site has their passwords; run "sluice mesh apply" with the passwords`)

// round stores the documents and then applies them, in that order so that a restart does not go back to an older version. It
// reports whether it is done; false asks for a retry.
func (k *documentKeeper) round(ctx context.Context) bool {
	docs, _ := k.store() // the second call of store, below, reports a failure
	if docs.Newest() == nil {
		return true
	}
	k.member.node.Changed()
	version, refusal := k.apply(docs)
	if ctx.Err() != nil || errors.Is(refusal, context.Canceled) {
		return true
	}
	if old := errors.Is(refusal, ErrOldAccess); !errors.Is(refusal, errNoVerifiers) && k.oldAccess.Swap(old) != old && old {
		k.member.opts.OnOldAccess()
	}
	k.mu.Lock()
	k.docs.applied = max(k.docs.applied, version)
	k.settled = max(k.settled, version)
	k.complete = !docs.awaitsVerifiers()
	if !errors.Is(refusal, errNoVerifiers) {
		k.settled = docs.Newest().Version
	}
	k.mu.Unlock()
	if _, err := k.store(); err != nil && refusal == nil {
		refusal = fmt.Errorf("it cannot be stored, so a restart would lose it: %s", files.Reason(err))
	}
	k.report(version, docs.Newest().Version, refusal)
	return refusal == nil
}

// apply puts the best possible document in force. It returns the version in force and, if that is not the newest, the
// reason.
func (k *documentKeeper) apply(docs Documents) (version int64, refusal error) {
	candidates := docs.Candidates()
	if docs.awaitsVerifiers() {
		refusal = errNoVerifiers
		if !k.expectsVerifiers(docs.Newest().Version) {
			// Without users the site can route again. With the older version, it would have to stay out of the mesh.
			refusal = errLostVerifiers
			candidates = slices.Compact(slices.Insert(candidates, 0, docs.Newest()))
		}
	}
	router := k.member.opts.Router
	for _, d := range candidates {
		var err error
		if router != nil {
			err = router.ApplyDocument(k.member.dir, d)
		}
		if err == nil {
			return d.Version, refusal
		}
		if d == docs.Newest() {
			refusal = err
		}
	}
	status, _ := k.member.DocumentStatus()
	return status.Version, refusal
}

// expectsVerifiers reports whether the missing password verifiers of a version may still arrive soon.
func (k *documentKeeper) expectsVerifiers(version int64) bool {
	if k.awaited != version || k.member.node.Offered(usersKind, uint64(version)) {
		k.awaited, k.awaitedEnd = version, time.Now().Add(verifierTimeout)
	}
	return time.Now().Before(k.awaitedEnd)
}

func (k *documentKeeper) report(version, newest int64, refusal error) {
	next := DocumentStatus{Version: version, Newest: newest}
	if refusal != nil {
		next.Failure, next.Since = refusal.Error(), time.Now()
	}
	if errors.Is(refusal, errNoVerifiers) {
		next.Since = next.Since.Add(documentGrace)
	}
	k.mu.Lock()
	last := k.status
	if next.Failure == last.Failure {
		next.Since = last.Since
	}
	close(k.changed)
	k.status = next
	k.changed = make(chan struct{})
	k.mu.Unlock()
	switch log := &k.member.opts.Log; {
	case refusal == nil && (last.Version != version || last.Failure != ""):
		logging.Notice(log).Int64("version", version).Msg("the mesh configuration is in force")
	case refusal != nil && !errors.Is(refusal, errNoVerifiers) && (last.Failure != next.Failure || last.Newest != newest):
		log.Error().Int64("version", newest).Int64("inForce", version).Err(refusal).Msg("cannot use the new mesh configuration")
	}
}

// store merges documentFile with the documents in memory, and rewrites the file if it is damaged or older.
func (k *documentKeeper) store() (Documents, error) {
	m := k.member
	docs, err := k.mergeFile()
	if l, _ := m.current(); err == nil && m.isCA() && docs.needsSignature(l) { // a rotation has ended
		if err = m.dir.withAuthority((*authority).resignDocument); err == nil {
			return k.mergeFile()
		}
	}
	return docs, err
}

func (k *documentKeeper) mergeFile() (Documents, error) {
	dir := k.member.dir
	if k.current().Newest() == nil && !dir.Has(documentFile) {
		return Documents{}, nil
	}
	unlock, err := files.Lock(string(dir))
	if err != nil {
		return k.add(), err
	}
	defer unlock()
	l, _ := k.member.current()
	if _, onDisk, err := dir.readTrust(); err == nil && onDisk.newerThan(l) { // a command may have signed with a new key
		l = onDisk
	}
	stored, _ := dir.readDocuments(l, true)
	docs := k.add(stored.list...)
	return docs, dir.writeDocuments(docs)
}
