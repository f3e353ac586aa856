# kubectl apply -k manifests. cleanup.yaml is for the end and so not here.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - crd.yaml
  - access-policy.yaml
  - server.yaml
  - controller.yaml
  - users.yaml
