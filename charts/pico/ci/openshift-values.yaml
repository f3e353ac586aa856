# OpenShift gives each namespace a range of IDs and refuses all others. Sidecars leave their user and seccomp profile to the pod's SCC.
fixedIds: false
