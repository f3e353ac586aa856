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
    # The agents get only the key ca.crt, so this can be the Secret that cert-manager writes for the Service. A ConfigMap works too.
    caCertificateRefs: [{kind: Secret, name: search-tls}]
