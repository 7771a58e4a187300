package enroll

import "slices"

// The CA changes sites in three steps. Its files are staged at the new site. A list that names that site, with a later
// term, commits the change. Each directory then follows its list: the new holder unpacks the files, and others delete them.

// authorityFiles are those that only the CA's site has. The registry is last, because it marks such a directory.
var authorityFiles = []string{caKeyFile, nextKeyFile, registryFile}

// A parcel is the content of stagedFile.
type parcel struct {
	versioned
	Term  stamp             `json:"term"` // before the change
	Files map[string][]byte `json:"files"`
}

// pack returns the CA's files, as they would be saved.
func (a *authority) pack() parcel {
	p := parcel{versioned{formatVersion}, a.term, map[string][]byte{caKeyFile: encodeKey(a.key), registryFile: encodeJSON(a.registry)}}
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
	if err := d.readJSON(stagedFile, &p); err != nil || l.term <= p.Term { // not committed yet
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
