# The webhook's certificate from an existing Secret.
injector:
  certificate:
    source: given
    existingSecret: webhook-tls
    caBundle: |
      -----BEGIN CERTIFICATE-----
      MIIB
      -----END CERTIFICATE-----
