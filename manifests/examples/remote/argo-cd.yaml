# Argo CD deploys to the cluster behind acme-kube.pico. The tests check the schema, but do not run this.
# TOKEN is that of a ServiceAccount of the customer's cluster, and CA is that cluster's CA in base64.
apiVersion: v1
kind: Secret
metadata:
  name: acme
  namespace: argocd
  labels: {argocd.argoproj.io/secret-type: cluster}
stringData:
  name: acme
  server: https://acme-kube.pico
  config: |
    {"bearerToken": "TOKEN", "tlsClientConfig": {"serverName": "kubernetes", "caData": "CA"}}
