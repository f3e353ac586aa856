// Another product's webhook. It puts HTTP_PROXY into every container, as AKS does. Nothing listens at that address.
// At /before it changes only the pod "before". At /after it changes all others, and drops restartPolicy, as libraries before Kubernetes 1.28 do.
// At /after, a pod's label example.com/change makes it replace the init containers, or add Pico's annotation.
const { json } = require('node:stream/consumers');

function change(pod, isAfter) {
  for (const container of [...pod.spec.containers, ...pod.spec.initContainers ?? []]) {
    container.env = [...(container.env ?? []).filter(variable => variable.name !== 'HTTP_PROXY'), { name: 'HTTP_PROXY', value: 'http://127.0.0.1:9' }];
    if (isAfter) delete container.restartPolicy;
  }
  const wanted = isAfter && pod.metadata.labels?.['example.com/change'];
  if (wanted === 'replace') pod.spec.initContainers = [];
  if (wanted === 'annotate') return [{ op: 'add', path: '/metadata/annotations', value: { 'pico.dev/endpoints': 'late/8080' } }];
  return [{ op: 'replace', path: '/spec', value: pod.spec }];
}

require('node:https').createServer({ cert: process.env.CERTIFICATE, key: process.env.KEY }, async (request, response) => {
  const { apiVersion, kind, request: { uid, object: pod } } = await json(request);
  const isAfter = request.url.startsWith('/after');
  const patch = isAfter === (pod.metadata.name === 'before') ? [] : change(pod, isAfter);
  const answer = { uid, allowed: true, patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(patch)).toString('base64') };
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify({ apiVersion, kind, response: answer }));
}).listen(8443);
