# Alert rules for Prometheus: what somebody should look at. Load the file with rule_files.
#
# Critical: messages do not get through, or soon will not. Warning: something is wrong and the router copes.
#
# The name of the scrape job must contain "sluice": SluiceRouterDown finds the routers by it. The link of each alert (runbook_url)
# leads to a page that says what to do. Any router that runs serves it; deploy/guide/problems.md has all of them.

groups:
  - name: sluice routers
    rules:
      - alert: SluiceRouterDown
        expr: up{job=~".*sluice.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "router {{ $labels.instance }} does not answer"
          description: >-
            Prometheus cannot read its metrics. The process has ended, hangs, or cannot be reached.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRouterDown'

      - alert: SluiceRouterLost
        expr: max by (name) (sluice_problem{kind="lost-router"}) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "router {{ $labels.name }} is lost"
          description: >-
            It was part of the mesh, did not shut down cleanly, and cannot be reached. The alert ends when the router is
            back, or when somebody takes it off the list with sluice manage forget. Check its network first: a restart
            discards the messages that wait there.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRouterLost'

      - alert: SluiceSiteUnreachable
        expr: max by (name) (sluice_problem{kind="unreachable-site"}) unless on (name) sluice_problem{kind="lost-router"}
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'site {{ $labels.name }} is unreachable'
          description: >-
            It has joined the mesh, but has no route to or from other sites.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteUnreachable'

      - alert: SluiceConnectionFlapping
        expr: max by (name) (sluice_problem{kind="flapping-connection"}) > 0
        labels:
          severity: warning
        annotations:
          summary: 'the connection {{ $labels.name }} is flapping'
          description: >-
            It broke or stalled at least three times in five minutes. That delays, releases or loses messages in flight.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceConnectionFlapping'

      - alert: SluiceReloadFailed
        expr: sluice_problem{kind="failed-reload"} > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'router {{ $labels.name }} could not reload its configuration'
          description: >-
            It runs with the earlier settings, and a restart may fail.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceReloadFailed'

      - alert: SluiceMeshConfigOutdated
        expr: sluice_problem{kind="outdated-configuration"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'site {{ $labels.name }} does not have the newest mesh configuration'
          description: >-
            Its addresses, policy or users differ from those of the other sites.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMeshConfigOutdated'

      - alert: SluiceMeshNotJoined
        expr: sluice_mesh_joined == 0 and on (instance, job) sluice_mesh_neighbor_up
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not become part of the mesh"
          description: >-
            It is connected to other routers, but does not learn their addresses.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMeshNotJoined'

      - alert: SluiceNeighborSilent
        expr: sluice_mesh_neighbor_hello_age_seconds > 10
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not heard from router {{ $labels.router }} for {{ $value | humanizeDuration }}"
          description: >-
            The connection is open, but no HELLO arrives.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceNeighborSilent'

      - alert: SluiceRoutingMessagesLost
        expr: increase(sluice_mesh_neighbor_routing_messages_lost_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} could not send routing messages to router {{ $labels.router }}"
          description: >-
            The connection is overloaded or about to break. Lost routing messages are sent again.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRoutingMessagesLost'

      - alert: SluiceNoUplink
        expr: sluice_edge_uplink_active == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "edge router {{ $labels.instance }} has no uplink"
          description: >-
            It reaches only its own clients. It reconnects by itself, and a restart discards the messages that wait there.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceNoUplink'

      - alert: SluiceConnectorFailing
        expr: sluice_problem{kind="failing-connector"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'connector "{{ $labels.name }}" of {{ $labels.instance }} cannot connect'
          description: >-
            The router keeps retrying. sluice stat problems says why it fails.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceConnectorFailing'

      - alert: SluiceAutoLinkDown
        expr: sluice_auto_links{status!="active"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} auto-links of {{ $labels.instance }} are {{ $labels.status }}"
          description: >-
            Messages for the queues of a broker wait, or do not come from there.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceAutoLinkDown'

  - name: sluice messages
    rules:
      - alert: SluiceReceiverStuck
        expr: sluice_problem{kind="stuck-receiver"} > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.peer }} has stopped settling its messages from "{{ $labels.name }}"'
          description: >-
            It has had messages for longer than stuckDeliverySeconds and has not settled them, or does not take those
            that wait for it.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceReceiverStuck'

      - alert: SluiceGroupStuck
        expr: sluice_problem{kind="stuck-group"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'a message group of "{{ $labels.name }}" is stuck'
          description: >-
            One job hangs or keeps failing. The later jobs of its group wait for it, and eventually stop their producer.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceGroupStuck'

      - alert: SluiceSubscriberSlow
        expr: sluice_problem{kind="slow-subscriber"} > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.peer }} is too slow for "{{ $labels.name }}"'
          description: >-
            It sets the pace for senders, and on a topic for the other subscribers.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSubscriberSlow'

      - alert: SluiceMessageNeverSettled
        expr: sluice_oldest_unsettled_seconds > 300 unless (sluice_deliveries_stuck > 0 and sluice_links_stuck == 0)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "a receiver at {{ $labels.instance }} has not settled a message for {{ $value | humanizeDuration }}"
          description: >-
            Its sender is still waiting for the outcome.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMessageNeverSettled'

      - alert: SluiceMessagesLost
        expr: increase(sluice_deliveries_dropped_total{cause!="astray"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has lost messages ({{ $labels.cause }})"
          description: >-
            Their senders do not know: the messages were pre-settled, or a slow receiver has missed its copy. Messages that
            went back to their senders do not count.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMessagesLost'

      - alert: SluiceSubscriptionLost
        expr: increase(sluice_subscription_lost_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'subscriptions at {{ $labels.instance }} have lost messages'
          description: >-
            Publishers may have seen accepted from other subscriptions. sluice stat problems names the subscription and the cause.
            If it names none, a client or an operator has ended a subscription while messages were waiting.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSubscriptionLost'

      - alert: SluiceTopicUnmatched
        expr: max by (name) (sluice_problem{kind="unmatched-topic"}) > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'topic "{{ $labels.name }}" may be misspelt'
          description: >-
            Its messages match no subscription and are discarded, but a subscription with a similar name exists.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceTopicUnmatched'

      - alert: SluiceAddressFull
        expr: sluice_problem{kind="full-address"} unless on (name) sluice_problem{kind=~"stuck-receiver|stuck-group|slow-subscriber"}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'address "{{ $labels.name }}" at {{ $labels.instance }} is full'
          description: >-
            The backlog is at its limit, so senders get no credit. Its receivers are too slow or too few.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceAddressFull'

      - alert: SluiceNoReceiver
        expr: sluice_problem{kind="no-receivers"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'nobody receives from "{{ $labels.name }}", and its senders at {{ $labels.instance }} wait'
          description: >-
            They continue as soon as a receiver attaches. Check the spelling of the address.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceNoReceiver'

      - alert: SluiceSubscriptionAbsent
        expr: sluice_subscription_ends_in_seconds and sluice_subscription_absent_seconds > 60
        labels:
          severity: warning
        annotations:
          summary: 'subscription "{{ $labels.name }}" has had no worker for over a minute, and holds publishers at {{ $labels.instance }}'
          description: >-
            Start a worker. Otherwise the subscription ends in {{ $value | humanizeDuration }}, and waiting messages are then rejected.
            To end it now, run sluice manage unsubscribe with its name.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSubscriptionAbsent'

      - alert: SluiceDeclaredSubscriptionAbsent
        expr: sluice_subscription_absent_seconds > 60 unless sluice_subscription_ends_in_seconds
        labels:
          severity: warning
        annotations:
          summary: 'subscription "{{ $labels.name }}" has had no worker for {{ $value | humanizeDuration }}, and its messages wait at {{ $labels.instance }}'
          description: >-
            Start a worker. The subscription is declared, so it does not end by itself. If it is not needed, remove its address
            section from every router, and then run sluice manage unsubscribe with its name.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceDeclaredSubscriptionAbsent'

  - name: sluice resources
    rules:
      - alert: SluiceMemoryNearLimit
        expr: sum without (part) (sluice_memory_bytes) > 0.9 * (sluice_memory_limit_bytes > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanize1024 }}B of memory, near its limit"
          description: >-
            sluice stat memory shows what uses it.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMemoryNearLimit'

      - alert: SluiceMemoryShort
        expr: sluice_connections_short_of_memory > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is short of memory, so it is throttling {{ $value }} connections"
          description: >-
            What these clients have sent is still in memory, mostly because a receiver takes nothing. All other clients
            can send.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMemoryShort'

      - alert: SluiceCertificateEndsSoon
        # Routers before 0.6 lack the first metric.
        expr: >-
          min without (part) (sluice_expiring_end_seconds - time() > 0)
          or (0 < sluice_certificate_end_seconds - time() < 30 * 86400
          unless on (instance) sluice_info{version=~"(0[.]([6-9]|[1-9][0-9]+)|[1-9][0-9]*[.][0-9]+)[.].*"})
        labels:
          severity: warning
        annotations:
          summary: 'a certificate or CRL of sslProfile "{{ $labels.profile }}" of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          description: >-
            sluice stat problems names it and the remedy; no restart is needed.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceCertificateEndsSoon'

      - alert: SluiceCertificateEnded
        expr: sluice_certificate_end_seconds - time() <= 0 or min without (part) (sluice_expiring_end_seconds) - time() <= 0
        labels:
          severity: critical
        annotations:
          summary: 'a certificate or CRL of sslProfile "{{ $labels.profile }}" of {{ $labels.instance }} has expired'
          description: >-
            Clients and other routers cannot connect. sluice stat problems names it and the remedy; no restart is needed.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceCertificateEnded'

      - alert: SluiceLoginsRefused
        expr: sluice_problem{kind="refused-login"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps refusing logins from {{ $labels.peer }}"
          description: >-
            A client has a wrong password, or somebody is guessing passwords.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceLoginsRefused'

      - alert: SluiceRefusalsPersist
        expr: sluice_problem{kind="persistent-refusal"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps refusing peers ({{ $labels.name }})"
          description: >-
            Connections, links, messages or sites are refused again and again. "sluice stat refusals" shows whose, and why.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRefusalsPersist'

      - alert: SluiceMessagesFailing
        expr: sluice_problem{kind="failing-messages"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'messages to "{{ $labels.name }}" keep failing at {{ $labels.instance }}'
          description: >-
            They are rejected, released, modified, expired or dropped. "sluice stat problems --all" names the client and its last error.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMessagesFailing'

      - alert: SluiceSpool
        expr: sluice_problem{kind="spool"} > 0
        labels:
          severity: warning
        annotations:
          summary: 'the stored jobs at {{ $labels.instance }} need attention'
          description: >-
            Their disk is filling up, fails or is damaged, or they have lost their queue. "sluice stat problems" says which.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSpool'

      - alert: SluiceStoredJobsOld
        expr: sluice_stored_oldest_seconds > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'a stored job of "{{ $labels.address }}" at {{ $labels.instance }} has waited for {{ $value | humanizeDuration }}'
          description: >-
            The job is safe on the disk, but its workers are absent, unreachable or too slow.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceStoredJobsOld'

      - alert: SluiceDeadLetters
        expr: sluice_problem{kind="dead-letters"} > 0
        labels:
          severity: warning
        annotations:
          summary: 'jobs of "{{ $labels.name }}" have become dead letters, as {{ $labels.instance }} reports'
          description: >-
            "sluice stat problems --all" says how many, why, and which worker has rejected them.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceDeadLetters'

      - alert: SluiceJobsGivenUp
        expr: sluice_problem{kind="given-up-jobs"} > 0
        labels:
          severity: warning
        annotations:
          summary: 'work queue "{{ $labels.name }}" has given up jobs at {{ $labels.instance }}'
          description: >-
            They were rejected, or went to its dead-letter address. "sluice stat problems --all" says how many, and why.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceJobsGivenUp'

      - alert: SluiceLinksRefused
        expr: rate(sluice_attaches_refused_total[5m]) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} links a second"
          description: >-
            A client keeps retrying. The log says which, and why it is refused.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceLinksRefused'

      - alert: SluiceLogLinesLost
        expr: increase(sluice_log_lines_dropped_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has lost {{ $value | humanize }} log lines"
          description: >-
            Whoever reads stderr or the log file takes them too slowly, or the disk is full.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceLogLinesLost'

      - alert: SluiceScrapesSlow
        expr: sluice_measurement_seconds > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to collect its metrics"
          description: >-
            There are very many connections, links or addresses, or too little CPU.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceScrapesSlow'

  # The figures that an interior router serves for its edge routers. An edge router may move to another interior router.
  - name: sluice sites
    rules:
      - alert: SluiceSiteVanished
        # It is silent where SluiceRouterDown, SluiceRouterLost or SluiceSiteUnreachable has the cause.
        # It finds the interior router by its id, because a pod that is replaced gets another instance.
        expr: >-
          max by (site) (last_over_time(sluice_site_expected[1d]) == 1
          and on (instance, job) (last_over_time(sluice_info[1d]) and on (id, job) sluice_info))
          unless on (site) sluice_site_expected
          unless on (site) label_replace(sluice_problem{kind=~"lost-router|unreachable-site"}, "site", "$1", "name", "(.*)")
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'site {{ $labels.site }} no longer reports its figures'
          description: >-
            It was stopped or is cut off, so its backlog and its disk are unknown. The alert ends when it is back, or after a day.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteVanished'

      - alert: SluiceSiteBacklogOld
        expr: max by (site) (sluice_site_oldest_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'a message at site {{ $labels.site }} has waited for {{ $value | humanizeDuration }}'
          description: >-
            Its receivers are absent or too slow, or the site is still catching up after an outage.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteBacklogOld'

      - alert: SluiceSiteSpoolFilling
        expr: >-
          max by (site) (sluice_site_spool_bytes / sluice_site_spool_capacity_bytes) >= 0.6
          unless on (site) sluice_site_spool_blocked_queues > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'the spool of site {{ $labels.site }} is filling up'
          description: >-
            Stored jobs take 60 % of their room or more. Senders wait when a queue has used up its share.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteSpoolFilling'

      - alert: SluiceSiteSpoolBlocked
        expr: max by (site, cause) (sluice_site_spool_blocked_queues) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'senders at site {{ $labels.site }} wait, because its spool is {{ $labels.cause }}'
          description: >-
            The site stores no more jobs for the affected queues.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteSpoolBlocked'

      - alert: SluiceSiteMessagesLost
        expr: max by (site) (sluice_site_recent_loss) > 0
        labels:
          severity: warning
        annotations:
          summary: 'site {{ $labels.site }} has lost messages'
          description: >-
            That may have happened while it was offline. Its problems and its log say which addresses have lost them.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteMessagesLost'

      - alert: SluiceSiteProblem
        expr: max by (site) (sluice_site_problems{level="critical"}) > 0 unless on (site) sluice_site_spool_blocked_queues > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'site {{ $labels.site }} has {{ $value }} critical problems'
          description: >-
            "sluice stat problems" at that site says what is wrong.
          runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteProblem'
