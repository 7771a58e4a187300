package enroll

import (
	"context"
	"fmt"

	"sluice/router/control/files"
)

// Restore makes d, an interior site, the holder of the CA, with the keys and the registry from a copy of the CA's directory.
// It returns the former holder, which gives up the CA when it learns of the change. The backup is only read.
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

// loadBackup loads the CA from the backup d, which must belong to the mesh whose CRL is l. It signs any new CRL only in
// memory.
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

// restoreDocuments adds the documents of a backup, which may not have reached this site.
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
