package stat

import "strings"

// outcomes are the attributes that say how the messages of an address have ended.
var outcomes = []string{"accepted", "rejected", "released", "modified", "presettled", "expired", "discarded", "dropped"}

var traffic = &View{
	Name: "traffic", About: "clients, messages and outcomes by address, each counted at one router only",
	typ: "traffic", names: []string{"address"}, order: []string{"address"},
	few:   []string{"address", "senders", "receivers", "sent", "delivered", "waiting", "unsettled", "stuck", "outcomes"},
	extra: []string{"lostCopies", "storedFailed"},
	columns: []Column{
		of(text, "address", "address").cut(16),
		of(count, "senders", "senders"),
		of(count, "receivers", "receivers"),
		of(count, "sent", "fromClients").displays(sent).sortsByAttribute().counting(),
		of(count, "delivered", "toClients").counting(),
		of(count, "to-brokers", "toBrokers").rank(3).counting(),
		of(count, "from-brokers", "fromBrokers").rank(3).counting(),
		of(count, "waiting", "waiting").rank(1),
		of(count, "unsettled", "unsettled").rank(2),
		of(count, "stuck", "stuckReceivers").marks(some),
		of(count, "received", "received").rank(3),
		of(count, "accepted", "accepted").rank(3).counting(),
		of(count, "rejected", "rejected").rank(3).counting(),
		of(count, "released", "released").rank(3).counting(),
		of(count, "modified", "modified").rank(3).counting(),
		of(count, "presettled", "presettled").rank(3).counting(),
		of(count, "expired", "expired").rank(3).counting(),
		of(count, "discarded", "discarded").rank(3).counting(),
		of(count, "dropped", "dropped").rank(3).counting(),
		of(count, "under-way", "underWay").rank(3),
		of(count, "failed-attempts", "failedAttempts").rank(3).counting(),
		of(text, "last-failure", "lastFailure").rank(4),
		of(text, "last-user", "lastFailureUser").rank(4).cut(8),
		of(text, "last-error", "lastError").rank(4).cut(16),
		made(text, "outcomes", outcomeSummary, append([]string{"underWay", "failedAttempts"}, outcomes...)...).wrap(18),
	},
}

// sent takes the number of messages from the same counters as their outcomes, so that these add up to it. Unlike fromClients, it
// includes dead letters. A router without lostCopies counts each copy as received, so its fromClients is used.
func sent(r *Record) any {
	lostCopies, ok := r.number("lostCopies")
	if !ok {
		return words(r.get("fromClients"))
	}
	received, _ := r.number("received")
	fromBrokers, _ := r.number("fromBrokers")
	return max(received-lostCopies-fromBrokers, 0)
}

// outcomeSummary lists the counts that are not zero. The outcomes and the messages under way add up to the messages sent. The failures
// that come on top of them follow, each with its name before its count.
func outcomeSummary(r *Record) any {
	var parts []string
	add := func(before string, n uint64, after string) {
		if n > 0 {
			parts = append(parts, before+shown(n)+after)
		}
	}
	figure := func(attribute string) uint64 {
		n, _ := r.number(attribute)
		return uint64(n)
	}
	for _, name := range outcomes {
		n := figure(name)
		if name == "dropped" {
			n -= min(figure("lostCopies"), n)
		}
		add("", n, " "+name)
	}
	add("", figure("underWay"), " under way")
	add("lost copies: ", figure("lostCopies"), "")
	add("failed after storing: ", figure("storedFailed"), "")
	add("failed attempts: ", figure("failedAttempts"), "")
	if parts == nil {
		return nil
	}
	return strings.Join(parts, ", ")
}
