# OpenShift gives each namespace a range of IDs and refuses all others. Sidecars leave their user and seccomp profile to the pod's SCC.
fixedIds: false
# With networkPolicy.enabled, admit the namespace of your Prometheus in networkPolicy.adminFrom.
