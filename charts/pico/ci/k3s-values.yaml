# k3s: its ServiceLB opens the proxy port, 8000, on every node.
server: {services: {proxy: {type: LoadBalancer}}}
