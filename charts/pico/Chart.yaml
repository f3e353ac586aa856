apiVersion: v2
name: pico
description: A self-hosted reverse tunnel with a Kubernetes operator, for HTTP, gRPC, WebSocket and TCP.
type: application
version: 0.17.0
appVersion: 0.17.0
kubeVersion: ">=1.30.0-0"
keywords: [reverse-tunnel, reverse-proxy, tunnel, ingress, sidecar]
