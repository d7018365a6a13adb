#> user add
answers 200 /metrics -u monitor:passw0rd
answers 401 /metrics

# Prometheus runs with the listing, a second job that lacks the credentials, and a shorter interval.
requires REQUIRE_PROMTOOL command -v prometheus
cp "$REPOSITORY/packaging/monitoring/alerts.yml" data/QM1/https/tls.crt .
echo passw0rd >password
{
  listing job_name
  listing job_name | sed -n '/job_name/,$p' | sed '/basic_auth/d; s/job_name: .*/job_name: anonymous/'
  echo 'global: {scrape_interval: 2s}'
} >prometheus.yml
server=prometheus.example:9443
prometheus --config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address $server &
api() { curl -sS "http://$server/api/v1/$1"; }
eventually prints '"job":"qmgrd"' api 'query?query=ibmmq_qmgr_status'
eventually prints '401 Unauthorized' api targets
eventually prints '"type":"alerting"' api rules
if prints anonymous api 'query?query=ibmmq_qmgr_status'; then exit 1; fi
