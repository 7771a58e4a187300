package enroll

import "slices"

// CRLs fork when a CA is restored from a backup, or when its former site has not learnt that it has moved. The functions in
// this file determine which information one CRL holds that another lacks. The CA uses them to merge CRLs, and a site uses
// them to refuse a CRL that would lose information.

// covers reports whether l contains all the information about sites and revocations that other contains.
func (l *crl) covers(other *crl) bool {
	for serial := range other.serials {
		if !l.serials[serial] {
			return false
		}
	}
	news, _ := l.merge(other)
	return !slices.ContainsFunc(news, func(e entry) bool { return e.State == joined || l.byName[e.Name] != nil }) // a full list drops revoked names
}

// merge returns the entries that other adds to l or changes, and the serial numbers of the sites that they displace.
func (l *crl) merge(other *crl) (news []entry, displaced []string) {
	for _, theirs := range other.entries {
		listed := l.byName[theirs.Name]
		if listed == nil {
			news = append(news, theirs.revokedBy(l))
			continue
		}
		ours := listed.identifiedAs(theirs, l)
		theirs = theirs.identifiedAs(*listed, other)
		if other.legacy && theirs.Address != ours.Address && theirs.Since > ours.Since {
			theirs.Changed.Address = theirs.Since // it was edited by hand
		}
		merged, loser, changed := mergeEntries(ours.revokedBy(other), theirs.revokedBy(l), other.legacy)
		if loser != "" && !l.serials[loser] && !other.serials[loser] {
			displaced = append(displaced, loser)
			changed = true
		}
		if changed || merged.State != listed.State || merged.Serial != listed.Serial {
			news = append(news, merged)
		}
	}
	return news, displaced
}

// identifiedAs returns e with its unknown serial number and key filled in from known, the entry of another CRL, if the site
// has joined. It leaves e unchanged if e's own CRL revokes that serial number, which then belongs to an earlier site of the
// same name.
func (e entry) identifiedAs(known entry, own *crl) entry {
	if e.State == joined && e.Serial == "" && known.Serial != "" && !own.serials[known.Serial] {
		e.Serial = known.Serial
		e.Key = known.Key
	}
	return e
}

func (e entry) revokedBy(l *crl) entry {
	if l.serials[e.Serial] {
		e.State = revoked
	}
	return e
}

// mergeEntries combines two entries with the same name. If they are for different sites, the later site stays, and loser is
// the serial number of the other. The result changed reports whether merged has taken a later site, a later time of
// revocation or later settings from theirs. A change of State alone does not set it.
func mergeEntries(ours, theirs entry, legacy bool) (merged entry, loser string, changed bool) {
	same := ours.Serial == theirs.Serial && (ours.Serial != "" || ours.State == theirs.State)
	switch {
	case !same && theirs.Since > ours.Since:
		theirs.remember(append(slices.Clone(ours.Former), ours.Address)...)
		return theirs, ours.Serial, true
	case !same:
		return ours, theirs.Serial, false
	case theirs.State == revoked:
		later := theirs.Since > ours.Since && !legacy
		ours.State = revoked
		if later {
			ours.Since = theirs.Since
			ours.Invitation = theirs.Invitation
		}
		return ours, "", later
	case ours.State == revoked:
		return ours, "", false
	}
	changed = ours.takeSettings(theirs)
	return ours, "", changed
}
