package overlay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// An Item is signed data of which every site keeps the version with the highest number.
type Item struct {
	Name      string
	MaxSize   int  // zero means MaxSize
	Secret    bool // it is only for sites that get secrets
	FromEdges bool // it is also fetched from edge sites
	// Current returns the version in force, or the number zero. It is called often. The data must not change.
	Current func() (number uint64, data []byte)
	// Accept verifies a version, and puts it in force if it is newer. Calls may be concurrent. After an error the
	// version is fetched again when any item has changed, and at growing intervals.
	Accept func(from Site, data []byte) error
}

type item struct {
	Item
	turn chan struct{} // a semaphore that is held while the item is fetched
}

// Spread registers an item. Items are fetched in this order, after the CRL.
func (n *Node) Spread(i Item) {
	i.MaxSize = cmp.Or(i.MaxSize, MaxSize)
	n.mu.Lock()
	n.items = append(slices.Clip(n.items), &item{Item: i, turn: make(chan struct{}, 1)})
	n.mu.Unlock()
	n.Changed()
}

// itemsFor returns the items that a site may have.
func (n *Node) itemsFor(s Site) []*item {
	n.mu.Lock()
	items := slices.Clone(n.items)
	n.mu.Unlock()
	secrets := n.getsSecrets(s)
	return slices.DeleteFunc(items, func(i *item) bool { return i.Secret && !secrets })
}

func (n *Node) numbersFor(s Site) map[string]uint64 {
	numbers := map[string]uint64{}
	for _, i := range n.itemsFor(s) {
		numbers[i.Name], _ = i.Current()
	}
	return numbers
}

func (n *Node) accept(i *Item, from Site, data []byte) error {
	before, _ := i.Current()
	err := i.Accept(from, data)
	if after, _ := i.Current(); after != before {
		n.Changed()
	}
	return err
}

func (n *Node) acceptCRL(from Site, data []byte) error { return n.accept(&n.opts.CRL, from, data) }

func (n *Node) refused(item string, from Site, err error) {
	if err != nil && n.opts.Refused != nil {
		n.opts.Refused(item, from, err)
	}
}

func (l *link) serveFetch(f frame, reply func(frame)) error {
	for _, i := range l.node.itemsFor(l.Site) {
		if number, data := i.Current(); i.Name == f.Name && number > 0 {
			l.node.charge(l.Site, len(data)) // the link's reader waits out this charge
			reply(frame{body: data})
			return nil
		}
	}
	return ErrDenied
}

// A failure is an attempt to fetch an item that did not bring the announced number.
type failure struct {
	number uint64
	own    map[string]uint64 // this site's own item numbers at the time of the failure
	pause  time.Duration
	retry  time.Time
}

// A fetcher fetches the items of which one neighbour has a newer version.
type fetcher struct {
	*link
	failures map[string]failure
}

// fetch fetches newer items from the neighbour until ctx is done. crl and number describe the CRL that was in force when the
// connection began.
func (l *link) fetch(ctx context.Context, number uint64, crl []byte) {
	f := fetcher{l, map[string]failure{}}
	for retry := (<-chan time.Time)(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-l.fetchDue:
		case <-retry:
		}
		greeted, remote := l.status()
		if !greeted {
			continue
		}
		// A restored CA may have signed a higher number already, and would then never fetch the older CRL that has the state
		// it has lost.
		if crl != nil && remote.holdsCA(l.Name) && remote.Items[l.node.opts.CRL.Name] > number {
			l.send(ctx, frame{Op: opPush, body: crl})
		}
		crl = nil
		retry = nil
		if next := f.catchUp(ctx); !next.IsZero() {
			retry = time.After(time.Until(next))
		}
	}
}

func (s state) holdsCA(site string) bool { return s.Route != nil && s.Route.CA == site }

// catchUp fetches each item of which the neighbour has a newer version. It returns when to retry a failed fetch, or zero.
func (f *fetcher) catchUp(ctx context.Context) (next time.Time) {
	self := f.node.opts.Self
	for _, i := range f.node.itemsFor(self) {
		_, remote := f.status()
		number := remote.Items[i.Name]
		if !i.lacks(number) || (f.Edge && !i.FromEdges) {
			continue
		}
		last, own := f.failures[i.Name], f.node.numbersFor(self)
		if last.number != number || !maps.Equal(last.own, own) || !time.Now().Before(last.retry) {
			err := f.fetchItem(ctx, i, number)
			if !i.lacks(number) || ctx.Err() != nil {
				delete(f.failures, i.Name)
				continue
			}
			if last.number != number {
				f.node.refused(i.Name, f.Site, err)
			}
			pause := min(max(2*last.pause, minRetry), maxRetry)
			last = failure{number, own, pause, time.Now().Add(pause)}
			f.failures[i.Name] = last
		}
		if next.IsZero() || last.retry.Before(next) {
			next = last.retry
		}
	}
	return next
}

func (i *item) lacks(number uint64) bool {
	own, _ := i.Current()
	return own < number
}

func (f *fetcher) fetchItem(ctx context.Context, i *item, number uint64) error {
	select {
	case i.turn <- struct{}{}:
		defer func() { <-i.turn }()
	case <-time.After(fetchTurn): // a neighbour that stalls does not hold up the others
	case <-ctx.Done():
		return nil
	}
	if !i.lacks(number) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, MaxTimeout)
	defer cancel()
	answer, err := f.callOnce(ctx, frame{Op: opFetch, Name: i.Name}, i.MaxSize)
	if err = cmp.Or(err, answer.err()); err != nil {
		return err
	}
	crl, _ := f.node.opts.CRL.Current()
	err = f.node.accept(&i.Item, f.Site, answer.body)
	if i.lacks(number) {
		f.reject(i.Name, rejection{number, crl})
	}
	return err
}
