package server

import (
	"sluice/links"
	"sluice/router/forward/reattach"
	"sluice/router/internal/shutdown"
)

// A ManagementView has the methods of a Server that the management agent calls.
type ManagementView struct {
	s        *Server
	reattach *reattach.Manager
}

// ManagementView returns the view of s for its router's management agent.
func (s *Server) ManagementView(m *reattach.Manager) ManagementView { return ManagementView{s, m} }

// Confined reports whether this is an edge router that may not use the management of other routers.
func (v ManagementView) Confined() bool { return v.s.Uplinks != nil && !v.s.Uplinks.MayManage() }

// The steps of the management operation REATTACH.

func (v ManagementView) StopAddresses(names []string) ([]int64, bool, error) {
	return v.reattach.Stop(names)
}
func (v ManagementView) SwitchAddresses(names []string) error { return v.reattach.Switch(names) }
func (v ManagementView) ResumeAddresses(names []string) error { return v.reattach.Resume(names) }

// CountJobs counts the unfinished jobs of the addresses that have no waiting sender, whether they are queued or at a worker.
func (v ManagementView) CountJobs(names []string) (n int64) {
	queues := make(map[links.Address]bool)
	for _, name := range names {
		for _, a := range v.s.shared.Table.Changes().Phases(name) {
			queues[a] = true
			n += int64(a.Control().QueuedJobs())
		}
	}
	shutdown.CountUnsettledJobs(v.s.state, func(queue links.Address, jobs int) {
		if queues[queue] {
			n += int64(jobs)
		}
	})
	return n
}
