# promtool test rules alerts_test.yml: all is well for five minutes, and then nothing is.
rule_files:
  - alerts.yml
evaluation_interval: 15s
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="host-1:8080"}', values: "1x5 0x20"}
      - {series: 'askback_ready{instance="host-2:8080"}', values: "1x5 0x20"}
      - {series: 'askback_nimbus_leader{instance="nimbus-1:8080"}', values: "1x5 0x20"}
      - {series: 'askback_nimbus_leader{instance="nimbus-2:8080"}', values: "0x26"}
      - {series: 'askback_cluster_supervisors{state="up"}', values: "3x5 2x20"}
      - {series: 'askback_cluster_supervisors{state="silent"}', values: "0x5 1x20"}
      - {series: 'askback_expiry_timestamp_seconds{kind="certificate",name="NATS server server-1"}', values: "2592330x26"}
      - {series: 'askback_expiry_timestamp_seconds{kind="authority",name="askback authority"}', values: "315360000x26"}
      - {series: 'askback_server_reload_failed{instance="nats-1:8080"}', values: "0x5 1x20"}
      - {series: 'askback_cluster_store_full', values: "0x5 1x20"}
      - {series: 'askback_cluster_store_servers_behind', values: "0x5 1x20"}
      - {series: 'askback_topology_status{topology="words",status="active"}', values: "1x5 _x20"}
      - {series: 'askback_topology_status{topology="words",status="failed"}', values: "_x6 1x20"}
      - {series: 'askback_topology_short{topology="words"}', values: "0x5 1x20"}
      - {series: 'askback_topology_problems{topology="words",kind="credit"}', values: "0x5 2x20"}
      - {series: 'askback_topology_log_bytes{topology="words"}', values: "5000000x5 9500000x20"}
      - {series: 'askback_topology_log_limit_bytes{topology="words"}', values: "10000000x26"}
      - {series: 'askback_topology_standbys{topology="words"}', values: "2x26"}
      - {series: 'askback_topology_ready_standbys{topology="words"}', values: "2x5 1x20"}
      - {series: 'askback_standby_lag_seconds{topology="sums",task="sum.0"}', values: "0x5 60+60x20"}
      - {series: 'askback_task_source_lag{topology="words",operator="shop",task="shop.0"}', values: "9000x5 2000000000x20"}
      - {series: 'askback_savepoint_age_seconds{topology="words"}', values: "50x5 110+60x20"}
      - {series: 'askback_savepoint_interval_seconds{topology="words"}', values: "60x26"}
      - {series: 'askback_task_starts_total{topology="words",operator="count",task="count.1"}', values: "1x5 2+1x20"}
      - {series: 'askback_task_dropped_tuples_total{topology="words",operator="split",task="split.0"}', values: "7x5 8x20"}
      - {series: 'askback_task_dropped_late_tuples_total{topology="words",operator="hourly",task="hourly.0"}', values: "7x5 8x20"}
      - {series: 'askback_task_dead_tuples_total{topology="words",operator="split",task="split.0"}', values: "0x26"}
      - {series: 'askback_task_lost_tuples_total{topology="words",operator="split",task="split.0"}', values: "0x26"}
      - {series: 'askback_task_refused_requests_total{topology="hooks",operator="in",reason="unauthorized"}', values: "0x5 1x20"}
      - {series: 'askback_task_refused_requests_total{topology="hooks",operator="in",reason="anonymous"}', values: "0+50x26"} # a scanner
      - {series: 'askback_task_refused_requests_total{topology="hooks",operator="in",reason="stray"}', values: "0+50x26"}
      - {series: 'askback_task_refused_requests_total{topology="hooks",operator="in",reason="tls"}', values: "0+50x26"}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 5m}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="AskbackDown", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackNotReady", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackNoLeader", severity="critical"}', value: 1}
          - {labels: '{alertname="AskbackSupervisorSilent", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackStoreFull", severity="critical"}', value: 1}
          - {labels: '{alertname="AskbackStoreBehind", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackTopologyFailed", severity="critical"}', value: 1}
          - {labels: '{alertname="AskbackTopologyShort", severity="critical"}', value: 1}
          - {labels: '{alertname="AskbackTopologyProblem", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackTaskLogFull", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackStandbyBehind", severity="warning"}', value: 2}
          - {labels: '{alertname="AskbackSourceBehind", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackSavepointOld", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackExpiry", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackReloadFailed", severity="critical"}', value: 1}
          - {labels: '{alertname="AskbackTaskRestarts", severity="warning"}', value: 1}
          - {labels: '{alertname="AskbackTuplesLost", severity="info"}', value: 1}
          - {labels: '{alertname="AskbackLateTuplesDropped", severity="info"}', value: 1}
          - {labels: '{alertname="AskbackDeliveriesRefused", severity="warning"}', value: 1}

  # A job that restarts every four minutes misses a scrape each time. Another has a large age at its start only.
  - interval: 1m
    input_series:
      - {series: 'askback_savepoint_age_seconds{topology="restarts"}', values: "900 960 1020 stale 1140 1200 1260 stale 1380 1440"}
      - {series: 'askback_savepoint_interval_seconds{topology="restarts"}', values: "60 60 60 stale 60 60 60 stale 60 60"}
      - {series: 'askback_savepoint_age_seconds{topology="starts"}', values: "90000 50x8"}
      - {series: 'askback_savepoint_interval_seconds{topology="starts"}', values: "60x9"}
    promql_expr_test:
      - expr: count by (topology) (count_over_time(ALERTS{alertname="AskbackSavepointOld",alertstate="firing"}[9m]))
        eval_time: 9m
        exp_samples:
          - {labels: '{topology="restarts"}', value: 1}
