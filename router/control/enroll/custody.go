package enroll

import (
	"context"
	"slices"
	"time"

	"sluice/router/control/internal/overlay"
)

// The CA changes sites in three steps. Its files are staged at the new site. A list that names that site, with a later
// term, commits the change. Each directory then follows its list: the new holder unpacks the files, and others delete them.
// Only the very next list can commit. So staged files are deleted when another follows, never because time has passed.

const (
	kindAbandon = "ca-abandon"

	parcelPatience = time.Minute // far longer than a move takes
)

// authorityFiles are those that only the CA's site has. The registry is last, because it marks such a directory.
var authorityFiles = []string{caKeyFile, nextKeyFile, registryFile}

// A parcel is the content of stagedFile.
type parcel struct {
	versioned
	Term  stamp             `json:"term"` // before the change
	Made  stamp             `json:"made"` // above the number of the CA's list
	Files map[string][]byte `json:"files"`
}

func (p parcel) abandonedBy(l *crl) bool { return l.term == p.Term && l.number() > p.Made }

// pack returns the CA's files, as they would be saved.
func (a *authority) pack() parcel {
	p := parcel{versioned: versioned{formatVersion}, Term: a.term, Files: map[string][]byte{caKeyFile: encodeKey(a.key), registryFile: encodeJSON(a.registry)}}
	if a.next != nil {
		p.Files[nextKeyFile] = encodeKey(a.nextKey)
	}
	return p
}

// settleCA gives the directory the CA's files, or removes them, as the list says. The directory must be locked.
func (d Dir) settleCA(l *crl, own string) error {
	if l.holder != own && l.term > 0 && slices.ContainsFunc(authorityFiles, d.Has) {
		d.removeTemporaries()
		if err := d.remove(authorityFiles...); err != nil {
			return err
		}
	}
	if !d.Has(stagedFile) {
		return nil
	}
	var p parcel
	switch err := d.readJSON(stagedFile, &p); {
	case err == nil && p.abandonedBy(l):
		return d.remove(stagedFile)
	case err != nil || l.term <= p.Term: // not committed yet
		return err
	}
	for _, name := range authorityFiles {
		if data := p.Files[name]; l.holder == own && data != nil {
			if err := d.replace(name, data); err != nil {
				return err
			}
		}
	}
	return d.remove(stagedFile)
}

// keepExpiringParcels asks the CA for another list if a move has left its files here. It runs until ctx is done.
func (m *Member) keepExpiringParcels(ctx context.Context) {
	for waiting := false; sleep(ctx, parcelPatience); waiting = m.dir.Has(stagedFile) {
		if waiting && m.dir.Has(stagedFile) {
			m.node.Ask(ctx, overlay.Request{Kind: kindAbandon, To: overlay.ToCA})
		}
	}
}

func (m *Member) serveAbandon(context.Context, overlay.Request) ([]byte, error) {
	return nil, m.dir.withAuthority(func(a *authority) error {
		a.outbid = a.crl.number()
		return a.save()
	})
}
