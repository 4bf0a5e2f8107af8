# promtool test rules alerts_pod_test.yml: a job that runs as one pod, alone or beside a cluster.
rule_files:
  - alerts.yml
tests:
  - name: a healthy pod is quiet
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_task_state{topology="shop",operator="in",task="in.0",state="running"}', values: "1x60"}
      - {series: 'askback_standby_ready{topology="shop",operator="sum",task="sum.0"}', values: "0 1x60"}
      - {series: 'askback_topology_log_bytes{topology="shop"}', values: "1000000x60"}
      - {series: 'askback_topology_log_limit_bytes{topology="shop"}', values: "1000000000x60"}
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "0x60"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m}

  - name: a pod that is down lacks no nimbus
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x5 0x55"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "1x5 stale"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="AskbackDown"}', value: 1}

  - name: a failed pod that stays up
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "0x60"}
      - {series: 'askback_task_state{topology="shop",operator="sum",task="sum.0",state="failed"}', values: "1x60"}
      - {series: 'askback_task_state{topology="shop",operator="out",task="out.0",state="failed"}', values: "1x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackNotReady"}', value: 1}
          - {labels: '{alertname="AskbackTopologyFailed"}', value: 1}

  - name: a backlog that has grown for 50 minutes
    interval: 1m
    input_series:
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "0+1000000x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="AskbackSourceBehind"}', value: 1}

  - name: a source that reads half of what comes
    interval: 1m
    input_series:
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "0+3000x60"}
      - {series: 'askback_task_source_done{topology="shop",operator="in",task="in.0"}', values: "0+3000x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="AskbackSourceBehind"}', value: 1}

  - name: a backlog that shrinks is quiet
    interval: 1m
    input_series:
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "60000000-1000000x60"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m}

  - name: a burst that is worked off is quiet
    interval: 1m
    input_series:
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "0x25 1000000+1000000x8 8000000-1000000x8 0x20"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m}

  - name: a lag of seconds that grows with the traffic is quiet
    interval: 1m
    input_series:
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "0+1000x60"}
      - {series: 'askback_task_source_done{topology="shop",operator="in",task="in.0"}', values: "0+6000000x60"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m}

  - name: a line that is half written is quiet
    interval: 1m
    input_series:
      - {series: 'askback_task_source_lag{topology="shop",operator="in",task="in.0"}', values: "0x25 4000x35"}
      - {series: 'askback_task_source_done{topology="shop",operator="in",task="in.0"}', values: "7x60"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m}

  - name: large state that is running out of disk
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_task_problem_seconds{topology="shop",operator="sum",task="sum.0",kind="room"}', values: "0+60x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="AskbackTopologyProblem", kind="room"}', value: 1}

  - name: a disk that is nearly full
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_topology_log_bytes{topology="shop"}', values: "950000000x60"}
      - {series: 'askback_topology_log_limit_bytes{topology="shop"}', values: "1000000000x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackTaskLogFull"}', value: 1}

  - name: an outage is told without the tasks that wait for it
    interval: 1m
    input_series:
      - {series: 'askback_task_problem_seconds{topology="shop",operator="out",task="out.0",kind="outage"}', values: "0+60x60"}
      - {series: 'askback_task_problem_seconds{topology="shop",operator="in",task="in.0",kind="credit"}', values: "0+60x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackTopologyProblem", kind="outage"}', value: 1}

  - name: a task that waits is told if no other problem explains it
    interval: 1m
    input_series:
      - {series: 'askback_task_problem_seconds{topology="shop",operator="sum",task="sum.0",kind="room"}', values: "0+60x60"}
      - {series: 'askback_task_problem_seconds{topology="shop",operator="in",task="in.0",kind="credit"}', values: "0+60x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackTopologyProblem", kind="room"}', value: 1}
          - {labels: '{alertname="AskbackTopologyProblem", kind="credit"}', value: 1}

  - name: a standby that is never ready
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_standby_ready{topology="shop",operator="sum",task="sum.0"}', values: "0x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackStandbyBehind"}', value: 1}

  - name: a cluster tells each trouble once
    interval: 1m
    input_series:
      - {series: 'askback_nimbus_leader{job="askback",instance="nimbus-1"}', values: "1x60"}
      - {series: 'askback_topology_status{topology="shop",status="failed"}', values: "1x60"}
      - {series: 'askback_task_state{topology="shop",operator="sum",task="sum.0",state="failed",worker="host-1/0"}', values: "1x60"}
      - {series: 'askback_topology_problems{topology="shop",kind="outage"}', values: "1x60"}
      - {series: 'askback_task_problem_seconds{topology="shop",operator="out",task="out.0",kind="outage",worker="host-1/0"}', values: "0+60x60"}
      - {series: 'askback_task_problem_seconds{topology="shop",operator="in",task="in.0",kind="credit",worker="host-1/0"}', values: "0+60x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackTopologyFailed"}', value: 1}
          - {labels: '{alertname="AskbackTopologyProblem", kind="outage"}', value: 1}

  - name: the only nimbus is down, beside a pod
    interval: 1m
    input_series:
      - {series: 'up{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'askback_ready{job="askback",instance="shop-0"}', values: "1x60"}
      - {series: 'up{job="askback",instance="nimbus-1"}', values: "1x5 0x55"}
      - {series: 'askback_nimbus_leader{job="askback",instance="nimbus-1"}', values: "1x5 stale"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="AskbackDown"}', value: 1}
          - {labels: '{alertname="AskbackNoLeader"}', value: 1}

  - name: a supervisor is left without any nimbus
    interval: 1m
    input_series:
      - {series: 'askback_supervisor_slots{job="askback",instance="host-1"}', values: "4x60"}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="AskbackNoLeader"}', value: 1}
