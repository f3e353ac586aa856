# A Prometheus that scrapes the private endpoint NAME-metrics of each workload cluster. See docs/reach-clusters.md.
# For your own Prometheus, copy the annotation, the ServiceAccount, the container "targets" and the job.
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus, namespace: jobs}
data:
  prometheus.yaml: |
    global: {scrape_interval: 15s}
    scrape_configs:
      - job_name: clusters
        file_sd_configs:
          - files: [/targets/clusters.yaml]
  # Asks the forward sidecar for each cluster's loopback address (docs/many-customers.md#use-shared-workers).
  targets.sh: |
    while true; do
      while read -r name; do
        address=$(curl -fsS --noproxy '*' -X POST "$PICO_FORWARD_URL/$name-metrics")
        echo "- {targets: ['$address:19100'], labels: {instance: '$name'}}"
      done </clusters/names >/targets/new
      mv /targets/new /targets/clusters.yaml
      sleep 300
    done
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus, namespace: jobs}
spec:
  selector:
    matchLabels: {app: prometheus}
  template:
    metadata:
      labels: {app: prometheus}
      annotations:
        pico.dev/forward: 19100=*
    spec:
      serviceAccountName: prometheus
      containers:
        - name: prometheus
          image: docker.io/prom/prometheus:v3.5.0
          command: [prometheus, --config.file=/config/prometheus.yaml, --storage.tsdb.path=/data]
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: targets, mountPath: /targets}
            - {name: data, mountPath: /data}
        - name: targets
          image: docker.io/alpine/k8s:1.34.1
          command: [sh, -e, /config/targets.sh]
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: clusters, mountPath: /clusters}
            - {name: targets, mountPath: /targets}
      volumes:
        - {name: config, configMap: {name: prometheus}}
        - {name: clusters, configMap: {name: clusters}}
        - {name: targets, emptyDir: {}}
        # For a trial only: the samples are lost with the pod.
        - {name: data, emptyDir: {}}
