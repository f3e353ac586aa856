# Exposes an HTTPS Service whose certificate is from a private CA. The certificate must name search.NAMESPACE.svc, or else set tls.serverName.
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata:
  name: search
spec:
  endpointId: search
  protocol: HTTPS
  serviceRef: {name: search, port: 9200}
  tls:
    # The key ca.crt has the CA, and both the old and the new one while you replace it: docs/picoendpoint.md#trust-a-private-ca.
    caCertificateRefs: [{kind: ConfigMap, name: search-ca}]
