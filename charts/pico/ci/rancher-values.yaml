# A Rancher project with a quota on limits refuses containers without a CPU limit. So does any other ResourceQuota on limits.cpu.
server: {resources: {limits: {cpu: "2"}}}
controller: {resources: {limits: {cpu: 500m}}}
injector: {agent: {resources: {limits: {cpu: 250m}}}}
