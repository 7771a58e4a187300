package management

import (
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/amqp/encoding"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// routerID is the identity of the router entity.
const routerID = "1"

// notMeasured are attributes of the schema of which sluice has no value. What
// counts deliveries to things that are not there, such as fallback destinations,
// is 0.
var notMeasured = map[string]bool{
	"blockedLinkCount":  true,
	"debugDumpFile":     true,
	"trackedDeliveries": true,
}

func (d *Desk) routerKind() *kind {
	k := newKind("router")
	k.list = func() []string { return []string{routerID} }
	row := func(to []any, o measure.Snapshot) []any {
		c := d.router.Self()
		changes := d.router.Changes()
		v := routerValues(&c, &o, changes)
		if len(changes) > 0 {
			digests := encoding.Map{}
			for what, digest := range d.router.SectionDigests() {
				digests = append(digests, encoding.MapEntry{Key: what, Value: digest})
			}
			v["sectionDigests"] = digests
		}
		v["unreachableRouters"] = texts(d.router.UnreachableRouters())
		v["managementRequests"] = d.requests.without(c.ID)
		return k.fill(to, routerID, v)
	}
	k.row = func(id string, to []any) ([]any, bool) {
		if id != routerID && id != d.router.Self().ID {
			return nil, false
		}
		return row(to, d.router.Overview()), true
	}
	k.snapshot = func() *list {
		l := k.listOf(k.list(), func(_ int, to []any) ([]any, bool) { return k.row(routerID, to) })
		measured := l.reader
		unmeasured := k.listOf(k.list(), func(_ int, to []any) ([]any, bool) {
			return row(to, measure.Snapshot{Totals: new(measure.Totals)}), true
		}).reader
		l.reader = func(names []string) rowReader {
			if slices.ContainsFunc(names, needsOverview) {
				return measured(names)
			}
			return unmeasured(names)
		}
		return l
	}
	k.named = func(name string) (string, bool) {
		id := d.router.Self().ID
		return routerID, name == id || name == "router/"+id
	}
	return k
}

// needsOverview reports whether an attribute of the router may need a walk over all links and addresses. Each command
// begins by asking for some of the others.
func needsOverview(attribute string) bool {
	return !slices.Contains([]string{"id", "name", "identity", "type", "mode", "unreachableRouters", "managementRequests"}, attribute)
}

func routerValues(c *config.Router, s *measure.Snapshot, changes []string) map[string]any {
	t := s.Totals
	v := configured("router", c, map[string]any{
		"name": c.ID, "area": "0", "version": s.Version,
		"addrCount": uint64(t.Addresses), "linkCount": uint64(t.Links), "nodeCount": uint64(t.Routers),
		"linkRouteCount": uint64(t.LinkRoutes), "autoLinkCount": uint64(t.AutoLinks), "connectionCount": uint64(t.Connections),
		"presettledDeliveries": t.Presettled, "droppedPresettledDeliveries": t.DroppedPresettled,
		"acceptedDeliveries": t.Accepted, "rejectedDeliveries": t.Rejected, "releasedDeliveries": t.Released, "modifiedDeliveries": t.Modified,
		"deliveriesStuck": uint64(t.Stuck), "deliveriesDelayed1Sec": t.Delayed, "deliveriesDelayed10Sec": t.VeryDelayed,
		"deliveriesIngress": t.Ingress, "deliveriesEgress": t.Egress, "deliveriesTransit": t.Transit,
		"deliveriesRedirectedToFallback": t.ToFallback, "deliveriesIngressRouteContainer": t.ContainerIn, "deliveriesEgressRouteContainer": t.ContainerOut,
		"linksBlocked": uint32(t.Blocked), "uptimeSeconds": uint32(seconds(s.Started)), "memoryUsage": nil,
		"metricsSeries": int64(c.MetricsSeries), "traceOneIn": int64(c.TraceOneIn), // long, however small
		"incomingBytes": s.SessionBytes, "messageBytes": s.ContentBytes, "outgoingBytes": s.OutgoingBytes, "bufferBytes": s.ChunkBytes, "memoryShortage": orNil(s.Shortage),
		"managed": texts(changes), "effectiveMemoryLimit": s.MemoryLimit, "processors": uint32(runtime.GOMAXPROCS(0)),
		"abortedDeliveries": s.Aborted, "streamFallbacks": s.StreamFallbacks,
	})
	if c.TraceCollector != "" {
		v["traceCollector"] = auth.RedactURLs(c.TraceCollector.Reveal())
	}
	if s.MeshConfigVersion != 0 {
		v["meshConfigVersion"] = strconv.FormatInt(s.MeshConfigVersion, 10)
	}
	if host, err := os.Hostname(); err == nil {
		v["hostName"] = host
	}
	if n := measure.Virtual(); n > 0 {
		v["memoryUsage"] = n
	}
	if n := measure.Resident(); n > 0 {
		list := s.Memory()
		slices.SortFunc(list, func(a, b measure.MemoryPart) int { return strings.Compare(a.Name, b.Name) })
		parts := encoding.Map{}
		for _, p := range list {
			parts = append(parts, encoding.MapEntry{Key: p.Name, Value: p.Bytes})
		}
		v["residentMemory"], v["residentMemoryParts"] = n, parts
	}
	return v
}

// seconds is how long ago something was, in whole seconds.
func seconds(t time.Time) int64 { return int64(max(time.Since(t), 0) / time.Second) }
