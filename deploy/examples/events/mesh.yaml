address:
  - {prefix: events, distribution: topic}
  - {pattern: "$share/billing/events/#"}
  - {pattern: "$share/audit/events/#"}
