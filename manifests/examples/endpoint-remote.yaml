# Creates the Service acme-db for a customer's database. Apply it in Pico's namespace:
#   kubectl apply --namespace pico -f endpoint-remote.yaml
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata: {name: acme-db}
spec:
  endpointId: acme-db
  protocol: TCP
  remote: {}
  service: {port: 5432}
