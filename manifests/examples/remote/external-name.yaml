# Pods of the namespace shop reach acme-db.pico as "db". The tests check the schema, but do not run this.
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec:
  type: ExternalName
  externalName: acme-db.pico.svc.cluster.local
