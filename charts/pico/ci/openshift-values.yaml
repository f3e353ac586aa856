# OpenShift gives each namespace a range of IDs and refuses all others.
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
securityContext: {runAsUser: null, runAsGroup: null}
