package auth

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"sluice/router/control/files"
)

// removalDelay is how long a file must stay unchanged before the users that it lacks count as removed.
// A file that is still being written is often valid, and lacks its last users.
const removalDelay = 3 * time.Second

// removals distinguishes users who were removed from users that a half-written file lacks. It is guarded by Users.mu.
//
//	the new file                                     the missing users count as removed
//	replaces the old one, and lacks only one user    at once
//	is empty or ends within a line: truncated        never, but see isTruncated
//	any other                                        when it has been unchanged for removalDelay
type removals struct {
	missing   map[string]bool // users who cannot log in, but keep their connections for now
	unknown   bool            // the file has been empty since it was first read, so any user may be missing
	truncated bool

	file   fs.FileInfo
	digest [sha256.Size]byte
	timer  *time.Timer // runs confirmRemovals
	due    time.Time
	notify func()
}

// OnRemoval sets a function that is called when Removed may have become true for a user. It must not block.
func (u *Users) OnRemoval(f func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.removals.notify = f
}

// Removed reports whether the connections of a user who has logged in must end. A changed password
// is no removal, so that passwords can be rotated without an outage.
func (u *Users) Removed(name string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.users[name] == nil && !u.removals.missing[name] && !u.removals.unknown
}

// trackRemovals compares the users in force with the new content of the file, and confirms the removal of missing users at
// once or after a delay. The caller holds u.mu.
func (u *Users) trackRemovals(now *content, data []byte, file fs.FileInfo) {
	r := &u.removals
	if digest := sha256.Sum256(data); digest != r.digest {
		if r.missing == nil {
			r.missing = map[string]bool{}
			r.unknown = len(data) == 0
		}
		for name := range u.users {
			r.missing[name] = true
		}
		for name := range now.users {
			delete(r.missing, name)
		}
		replaced := r.file != nil && file != nil && !os.SameFile(r.file, file)
		r.digest, r.truncated = digest, r.isTruncated(u.users, now.users, data)
		r.stopTimer()
		if replaced && len(r.missing) == 1 && len(data) > 0 && !r.truncated {
			r.confirm()
		}
	}
	r.file = file
	switch {
	case len(r.missing) == 0 && !r.unknown:
	case !r.truncated && r.timer == nil:
		r.due = time.Now().Add(removalDelay)
		r.timer = time.AfterFunc(removalDelay, u.confirmRemovals)
	case r.truncated && len(r.missing) > 0:
		now.warnings = append(now.warnings, fmt.Sprintf("%s looks truncated, so the %d users that it lacks stay connected; if it is complete, add a comment line to it", files.Whole(u.path), len(r.missing)))
	}
}

// isTruncated reports whether the file looks like the result of a failed write. An empty file counts as complete if it has
// lost only one user, because htpasswd -D leaves an empty file when it deletes the last user.
func (r *removals) isTruncated(before, now map[string]*user, data []byte) bool {
	if len(data) == 0 {
		return len(r.missing) > 1 || r.unknown
	}
	name, proof, _ := splitLine(string(data[bytes.LastIndexByte(data, '\n')+1:]))
	was := before[name]
	return was != nil && now[name] != nil && was.proof != proof && strings.HasPrefix(was.proof, proof)
}

// confirmRemovals marks the missing users as removed, unless the file has changed again, in which case the next Reload
// decides.
func (u *Users) confirmRemovals() {
	u.reloading.Lock()
	defer u.reloading.Unlock()
	data, err := files.Read(u.path, maxUsersFile)
	digest := sha256.Sum256(data)
	u.mu.Lock()
	defer u.mu.Unlock()
	r := &u.removals
	if r.timer == nil || time.Now().Before(r.due) { // a Reload has overtaken the timer
		return
	}
	if err != nil { // no Reload may follow, since the file has not changed
		r.timer.Reset(removalDelay)
		return
	}
	r.timer = nil
	if digest == r.digest {
		r.confirm()
	}
}

func (r *removals) confirm() {
	clear(r.missing)
	r.unknown = false
	if r.notify != nil {
		r.notify()
	}
}

func (r *removals) stopTimer() {
	if r.timer != nil {
		r.timer.Stop()
		r.timer = nil
	}
}
