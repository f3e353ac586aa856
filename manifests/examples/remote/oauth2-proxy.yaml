# A login in front of acme-web. The tests check the schema, but do not run this.
# Point your Ingress at acme-login, and admit only these pods in the PicoEndpoint's service.from.
# The Secret acme-login holds OAUTH2_PROXY_CLIENT_ID, OAUTH2_PROXY_CLIENT_SECRET and OAUTH2_PROXY_COOKIE_SECRET.
apiVersion: apps/v1
kind: Deployment
metadata: {name: acme-login, namespace: shop}
spec:
  selector: {matchLabels: {app: acme-login}}
  template:
    metadata: {labels: {app: acme-login}}
    spec:
      containers:
        - name: oauth2-proxy
          # Use 7.15.3 or later, which fixes the check of email addresses.
          image: quay.io/oauth2-proxy/oauth2-proxy:v7.15.3
          args:
            - --http-address=0.0.0.0:4180
            - --upstream=http://acme-web.pico
            - --provider=oidc
            - --oidc-issuer-url=https://login.example.com
            - --redirect-url=https://portal.example.com/oauth2/callback
            - --email-domain=example.com
          envFrom: [{secretRef: {name: acme-login}}]
          readinessProbe: {httpGet: {path: /ping, port: 4180}}
---
apiVersion: v1
kind: Service
metadata: {name: acme-login, namespace: shop}
spec:
  selector: {app: acme-login}
  ports: [{name: http, port: 80, targetPort: 4180}]
