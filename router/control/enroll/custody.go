package enroll

import (
	"context"
	"slices"
	"time"

	"sluice/router/control/enroll/internal/overlay"
)

// The CA moves to another site in three steps. First, its files are staged at the new site. Then a CRL that names that site
// as the holder, with a later term, commits the move. Finally, each directory follows its CRL: the new holder unpacks the
// files, and other sites delete them. Only the very next CRL can commit the move. So staged files are deleted when another
// CRL follows, and never because time has passed.

const (
	kindAbandon = "ca-abandon"

	parcelPatience = time.Minute // the interval of checks for staged files; far longer than a move takes
)

// authorityFiles are the files that only the CA's site has. The registry is last, because its presence marks the CA's
// directory.
var authorityFiles = []string{caKeyFile, nextKeyFile, registryFile}

// A parcel holds the CA's files while they move to another site. It is the content of stagedFile.
type parcel struct {
	versioned
	Term  stamp             `json:"term"` // the CA's term before the move
	Made  stamp             `json:"made"` // when it was packed; greater than the number of the CA's CRL at that time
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

// settleCA installs the CA's staged files in the directory of the site own, or removes the CA's files, depending on which
// site l names as the holder. The directory must be locked.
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

// keepExpiringParcels asks the CA for a new CRL if an unfinished move has left staged files here, because that CRL causes
// their deletion. It runs until ctx is done.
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
