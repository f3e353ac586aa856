apiVersion: v2
name: pico
description: A reverse tunnel for services that nobody can dial - servers, agents injected into pods, and PicoEndpoint resources.
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.20.0-0"
keywords: [reverse-proxy, tunnel, ingress, sidecar]
