# EKS with the VPC CNI: an internal load balancer of the AWS Load Balancer Controller. The nodes' security group must let the control plane reach port 8443.
# The servers may need HTTPS to the cluster's OIDC issuer, oidc.eks.REGION.amazonaws.com, for the keys of ServiceAccount tokens.
# In an IPv6 cluster, add the annotation service.beta.kubernetes.io/aws-load-balancer-ip-address-type: dualstack to each LoadBalancer Service.
# With an overlay CNI, add controller: {hostNetwork: true}.
# Create and label the namespace first, so that a server is ready only when the load balancer uses it.
# Otherwise a rolling update can stop the old servers too early:
#   kubectl label namespace pico elbv2.k8s.aws/pod-readiness-gate-inject=enabled
# The health checks go to the admin port: with networkPolicy.enabled, put the load balancer's subnets into adminFrom, as in [{ipBlock: {cidr: 10.0.0.0/20}}].
# That also shows the metrics to every pod in those subnets. With server.tls.adminSecret, the checks need https.
# With networkPolicy.enabled, the VPC CNI allows 24 ports per source, and each customer's Service takes one. From about 20 Services on, any port of the servers
# can close. Invite customers with --client, which needs no Service or policy.
# With server.sessionGracePeriod, stay well below 15m, as with 5m: the update of a managed node group fails if a pod takes 15 minutes to leave.
server:
  # The load balancer needs a while to start using a server, and to stop.
  minReadySeconds: 60
  drainDelay: 30s
  gracePeriod: 90s
  terminationGracePeriodSeconds: 105
  services:
    # To publish the agents' port too, give upstream the same type and annotations, but the scheme internet-facing.
    proxy:
      type: LoadBalancer
      annotations:
        service.beta.kubernetes.io/aws-load-balancer-type: external
        service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
        service.beta.kubernetes.io/aws-load-balancer-scheme: internal
        service.beta.kubernetes.io/aws-load-balancer-healthcheck-protocol: http
        service.beta.kubernetes.io/aws-load-balancer-healthcheck-port: "8003"
        service.beta.kubernetes.io/aws-load-balancer-healthcheck-path: /ready
        # A server fails /ready as soon as it drains, and by default the load balancer then resets its connections. Keep them for all of those 15 minutes.
        service.beta.kubernetes.io/aws-load-balancer-target-group-attributes: "\
          target_health_state.unhealthy.connection_termination.enabled=false,\
          target_health_state.unhealthy.draining_interval_seconds=900,\
          deregistration_delay.timeout_seconds=900"
# A published proxy port requires tokens. First create the Secrets pico-clients (docs/tokens.md#create-the-client-signing-key) and
# pico-test (docs/publish.md#create-a-test-token).
auth: {clients: {keysSecret: pico-clients, publicKeyEntries: [clients.pub]}}
tests: {clientTokenSecret: pico-test}
# For an Ingress that you enable. An ALB would ask for / on the port that it forwards to.
# Set its className to alb. By default, an ALB is internal and serves only HTTP, and it ignores tls.secretName. For public HTTPS, add these annotations:
#   alb.ingress.kubernetes.io/scheme: internet-facing
#   alb.ingress.kubernetes.io/certificate-arn: ARN   # of a certificate in AWS Certificate Manager
ingress:
  proxy:
    annotations: &alb
      alb.ingress.kubernetes.io/target-type: ip
      alb.ingress.kubernetes.io/healthcheck-port: "8003"
      alb.ingress.kubernetes.io/healthcheck-path: /ready
      alb.ingress.kubernetes.io/target-group-attributes: deregistration_delay.timeout_seconds=900
  upstream:
    annotations: *alb
