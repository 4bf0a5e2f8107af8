# A configuration of Prometheus for a cluster: the --http addresses of all nimbuses and supervisors.
global:
  scrape_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: askback
    # scheme: https # outside loopback
    static_configs:
      - targets:
          - 127.0.0.1:8080 # nimbus --http 127.0.0.1:8080
          - 127.0.0.1:8081 # supervisor --http 127.0.0.1:8081
          # For a job that runs as one process, list the address of its --probes or --http instead.
