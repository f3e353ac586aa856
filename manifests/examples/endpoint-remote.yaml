# A customer's database as the Service acme-db. Apply it in Pico's own namespace: kubectl apply --namespace pico -f endpoint-remote.yaml
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata: {name: acme-db}
spec:
  endpointId: acme-db
  protocol: TCP
  remote: {}
  service: {port: 5432}
