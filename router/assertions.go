package router

import (
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/control/tlsprofile"
	"sluice/router/forward/traffic"
)

// Package management finds these methods of its Router by type assertion, and lacks the feature if one is missing.
var _ interface {
	// entityStore
	Find(section, by, value string) (any, bool)
	Create(section string, entity any) (id uint64, err error)

	// proxyRouter
	ProxyProfiles() []config.ProxyProfile
	CreateProxyProfile(config.ProxyProfile) error
	DeleteProxyProfile(name string) error

	// reattacher
	PendingAddresses(names []string) (pending, exchanges []string, err error)
	StopAddresses(names []string) (left []int64, err error)
	CountJobs(names []string) int64
	SwitchAddresses(names []string) error
	ResumeAddresses(names []string) error

	// reloader
	ReloadFiles(fileAccess bool) *management.ReloadResult

	// unnamed interfaces
	Balance() links.BalanceCounts
	Confined() bool
	LoadedCertificates() []tlsprofile.Loaded
	LoginsJSON() ([]byte, error)
	Memory() *buffers.Pool
	Refusals() []measure.Refusal
	SectionDigests() map[string]string
	Subscriptions() []measure.Subscription
	Traffic() []traffic.Address
	UnreachableRouters() []string
} = managed{}

// This package cannot import the parameter types of Trace, so package live checks its signature.
var _ = managed.Trace
