# EKS with the VPC CNI: an internal load balancer of the AWS Load Balancer Controller. The nodes' security group must let the control plane reach port 8443.
# With an overlay CNI, add controller: {hostNetwork: true}.
server:
  services:
    proxy:
      type: LoadBalancer
      annotations:
        service.beta.kubernetes.io/aws-load-balancer-type: external
        service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
        service.beta.kubernetes.io/aws-load-balancer-scheme: internal
