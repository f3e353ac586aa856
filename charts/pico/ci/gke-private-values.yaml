# The default firewall of a private GKE cluster lets the control plane reach only ports 443 and 10250.
controller: {ports: {webhook: 10250}}
