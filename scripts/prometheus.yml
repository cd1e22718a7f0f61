# Prometheus scrape configuration for a three-member cluster. etcd's dashboards and alerting rules (contrib/mixin in the
# etcd repository) match job names that contain "etcd".
scrape_configs:
  - job_name: etcd
    static_configs:
      - targets: ['10.0.0.1:2379', '10.0.0.2:2379', '10.0.0.3:2379']
