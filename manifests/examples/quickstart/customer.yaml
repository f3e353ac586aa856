# The quick start's sample customer: a database, and a Job that queries it through Pico.
# The customer's agent is not in this file, because it needs a secret. `pico invite` generates both. See docs/connect-a-customer.md.
#
# This namespace stands for the customer's private network.
apiVersion: v1
kind: Namespace
metadata:
  name: demo-customer
---
# For a trial only: the password is public, and the data is lost with the pod.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: postgres
  namespace: demo-customer
spec:
  selector:
    matchLabels: {app: postgres}
  template:
    metadata:
      labels: {app: postgres}
    spec:
      automountServiceAccountToken: false
      containers:
        - name: postgres
          image: docker.io/library/postgres:17
          env:
            - {name: POSTGRES_PASSWORD, value: example}
          ports:
            - containerPort: 5432
          readinessProbe:
            tcpSocket: {port: 5432}
            periodSeconds: 2
---
apiVersion: v1
kind: Service
metadata:
  name: postgres
  namespace: demo-customer
spec:
  selector: {app: postgres}
  ports:
    - port: 5432
---
# This namespace is your side.
apiVersion: v1
kind: Namespace
metadata:
  name: demo-vendor
---
# `pico invite --client demo-vendor/query` gives this ServiceAccount access to the customer.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: query
  namespace: demo-vendor
---
# The annotation injects a forward sidecar, which connects localhost:5432 to the endpoint "acme-db".
apiVersion: batch/v1
kind: Job
metadata:
  name: query
  namespace: demo-vendor
spec:
  template:
    metadata:
      annotations:
        pico.dev/forward: 5432=acme-db
    spec:
      serviceAccountName: query
      restartPolicy: OnFailure
      containers:
        - name: psql
          image: docker.io/library/postgres:17
          env:
            - {name: PGUSER, value: postgres}
            - {name: PGPASSWORD, value: example}
          command:
            - sh
            - -c
            - |
              echo "Waiting for the customer's database"
              until pg_isready -h localhost --quiet; do sleep 2; done
              psql -h localhost --tuples-only -c 'select version()'
