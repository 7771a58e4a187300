package stat

var traffic = &View{
	Name: "traffic", About: "clients and messages by address, each counted at one router only",
	typ: "traffic", names: []string{"address"}, order: []string{"address"},
	few: []string{"address", "senders", "receivers", "sent", "delivered", "waiting", "unsettled", "stuck"},
	columns: []Column{
		of(text, "address", "address").cut(16),
		of(count, "senders", "senders"),
		of(count, "receivers", "receivers"),
		of(count, "sent", "fromClients").counting(),
		of(count, "delivered", "toClients").counting(),
		of(count, "to-brokers", "toBrokers").rank(3).counting(),
		of(count, "from-brokers", "fromBrokers").rank(3).counting(),
		of(count, "waiting", "waiting").rank(1),
		of(count, "unsettled", "unsettled").rank(2),
		of(count, "stuck", "stuckReceivers").marks(some),
	},
}
