package enroll

import (
	"context"
	"fmt"

	"sluice/router/control/files"
)

// Restore makes d, an interior site, hold the CA, with the keys and the registry from a copy of the CA's directory. It
// returns the site that held it before, which gives it up when it hears of this. The backup is only read.
func (d Dir) Restore(ctx context.Context, backup Dir) (former string, err error) {
	if former, err = d.restore(backup); err == nil {
		d.survey(ctx, surveyRequest{}) // so that the sites accept the next command
	}
	return former, err
}

func (d Dir) restore(backup Dir) (former string, err error) {
	if err := d.checkVersion(); err != nil {
		return "", err
	}
	unlock, err := files.Lock(string(d))
	if err != nil {
		return "", err
	}
	defer unlock()
	own, err := d.siteName()
	if err != nil {
		return "", err
	}
	_, l, err := d.readTrust()
	if err != nil {
		return "", err
	}
	if l.holder == own {
		if err := d.settleCA(l, own); err != nil {
			return "", err
		}
		if _, err := d.loadAuthority(l); err == nil && d.Has(registryFile) && backup != d {
			return own, nil // its files are no older than the backup's
		}
	}
	a, err := backup.loadBackup(l)
	if err != nil {
		return "", err
	}
	a.holder = own
	a.absorb(l)
	if err := a.canHold(own); err != nil {
		return "", err
	}
	if err := d.restoreDocuments(backup, l); err != nil {
		return "", err
	}
	a.entries() // stamps the records
	if err := d.replace(stagedFile, encodeJSON(a.pack())); err != nil {
		return "", err
	}
	a.dir, a.term = d, a.term.next()
	if err := a.publish(); err != nil {
		return "", err
	}
	return l.holder, d.settleCA(a.crl, own)
}

// loadBackup returns the CA in d, which must be that of the mesh with the list l. It has a list of its own in memory.
func (d Dir) loadBackup(l *crl) (*authority, error) {
	if !d.Has(registryFile) || !d.Has(caKeyFile) {
		return nil, fmt.Errorf("%s has no %s and %s; name a copy of the directory of the site that held the CA", d, caKeyFile, registryFile)
	}
	if then, err := d.readCRL(l.ca); err == nil { // otherwise it is from before the end of a rotation, or from another mesh
		l = then
	}
	a, err := d.loadAuthority(l)
	if err != nil {
		return nil, err
	}
	_, err = a.signList()
	return a, err
}

// restoreDocuments adds those of a backup, which may not have reached this site.
func (d Dir) restoreDocuments(backup Dir, l *crl) error {
	own, err := d.readDocuments(l, true)
	if err != nil {
		return err
	}
	theirs, err := backup.readDocuments(l, true)
	if err != nil {
		return err
	}
	return d.writeDocuments(own.with(theirs.list...))
}
