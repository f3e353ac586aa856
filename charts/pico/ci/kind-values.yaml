# kind has no load balancer. Map port 30080 to the host with extraPortMappings, and load the images with kind load docker-image.
server: {services: {proxy: {type: NodePort, nodePort: 30080}}}
controller: {replicas: 1}
