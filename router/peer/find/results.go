package find

import (
	"cmp"
	"errors"
	"slices"

	"sluice/amqp/clock"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/forward"
	"sluice/router/forward/retry"
)

const (
	// maxFindings bounds both the messages that one router reports, and its addresses with unidentified messages.
	maxFindings = 200
	// maxFinished is how many finished jobs it reports besides. These are the newest.
	maxFinished = 10
)

// results collects the findings of one search.
type results struct {
	router string

	present, finished, unidentified []Finding
	withoutRecord                   []int // indexes in present of the stored jobs whose records have not been read yet

	matches           int // all sightings of the message-id
	skipsUnidentified bool
	err               error // why findings are missing
}

// add implements links.Search.Found.
func (r *results) add(s links.Sighting) {
	f, ok := r.findingOf(&s)
	switch {
	case !ok:
	case s.Stage == links.StageUnidentified:
		r.addUnidentified(f)
	case s.Stage == links.StageFinished:
		r.finished = append(r.finished[max(len(r.finished)+1-maxFinished, 0):], f)
	default:
		r.matches++
		r.addPresent(f)
	}
}

// addPresent adds a message that still waits for an outcome. The record of a stored job that has been found in memory only adds its age.
func (r *results) addPresent(f Finding) {
	isItsJob := func(i int) bool { return r.present[i].Address == f.Address }
	switch k := slices.IndexFunc(r.withoutRecord, isItsJob); {
	case f.State == links.StageOnDisk && k >= 0:
		r.present[r.withoutRecord[k]].AgeMS = f.AgeMS
		r.withoutRecord = slices.Delete(r.withoutRecord, k, k+1)
	case len(r.present) == maxFindings:
		r.err = errTooMany
	default:
		if f.Stored && f.State != links.StageOnDisk {
			r.withoutRecord = append(r.withoutRecord, len(r.present))
		}
		r.present = append(r.present, f)
	}
}

// errTooMany does not say what the findings are, because the user may not be allowed to see them.
var errTooMany = errors.New("it has reached its limit of findings")

func (r *results) addUnidentified(f Finding) {
	if r.skipsUnidentified || f.Stored { // the record of a stored job has been examined
		return
	}
	switch i := slices.IndexFunc(r.unidentified, func(other Finding) bool { return other.Address == f.Address && other.Topic == f.Topic }); {
	case i >= 0:
		r.unidentified[i].Count += f.Count
	case len(r.unidentified) < maxFindings:
		r.unidentified = append(r.unidentified, Finding{Router: f.Router, Address: f.Address, Topic: f.Topic, State: f.State, Count: f.Count})
	default:
		r.err = errTooMany
	}
}

func (r *results) list() []Finding { return slices.Concat(r.finished, r.present, r.unidentified) }

// findingOf returns false for a message that is for a router or for a temporary address.
func (r *results) findingOf(s *links.Sighting) (Finding, bool) {
	if a, ok := s.At.(*forward.Address); ok {
		s.Key = a.Key
	}
	name, ok := address.ParseKey(s.Key)
	if !ok || name.Class != address.Mobile {
		name = address.Parse(s.To, address.Identity{})
	}
	f := Finding{
		Router: r.router, Address: name.Text, State: s.Stage, Count: s.Count, Ahead: s.Ahead,
		Stored: s.IsStored && s.Stage != links.StageAwaitsDisk, DeadLetter: s.IsDeadLetter || (s.Head != nil && retry.IsDeadLetter(s.Head)),
	}
	if spec, isSubscription := subscription.Parse(name.Text); isSubscription {
		f.Address, f.Topic = spec.Public(), cmp.Or(s.Topic, spec.Tenant+spec.Address)
	}
	if s.Arrived != 0 {
		f.AgeMS = new(max(clock.Now()-s.Arrived, 0) / 1e6)
	}
	if s.Link != nil {
		f.Receiver, f.Ahead = s.Link.Conn().Remote().ContainerID, 0
	}
	return f.Clipped(), name.Class == address.Mobile && name.Text != ""
}
