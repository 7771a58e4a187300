package stat

import "sluice/cmd/internal/management"

// A source iterates over the pages of one router's answer.
type source struct {
	Router
	next  func() (*management.Page, error, bool)
	stop  func()
	first *management.Page
	err   error

	ahead chan fetched // the second page, once it has been asked for
}

type fetched struct {
	page *management.Page
	err  error
}

// readAhead requests the second page in the background, while the rows of earlier routers are printed. With many routers the
// first page is short, and sequential round trips for the second pages would add up.
func (s *source) readAhead() {
	if s.ahead != nil || s.err != nil {
		return
	}
	ahead := make(chan fetched, 1)
	s.ahead = ahead
	go func() {
		page, err, _ := s.next()
		ahead <- fetched{page, err}
	}()
}

// read returns the next page; nil after the last.
func (s *source) read() (*management.Page, error) {
	if s.ahead == nil {
		page, err, _ := s.next()
		return page, err
	}
	f := <-s.ahead
	s.ahead = nil
	return f.page, f.err
}

func (s *source) close() {
	if s.ahead != nil {
		_, _ = s.read() // the iterator must not be stopped while it runs
	}
	s.stop()
}
