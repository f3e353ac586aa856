// Makes a cluster look like EKS, where the API server accepts tokens whose keys only the OIDC issuer publishes.
// Port 8443 is that issuer. Port 6443 passes all requests to the real API server, with this pod's own token.
const fs = require('node:fs');
const https = require('node:https');

const read = name => fs.readFileSync(`/issuer/${name}`);
const account = name => fs.readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`);
const tls = { cert: read('tls.crt'), key: read('tls.key') };

https.createServer(tls, (request, response) => {
  const issuer = `https://${request.headers.host}`;
  response.setHeader('connection', 'close');
  response.end(request.url === '/keys' ? read('keys.json') : JSON.stringify({ issuer, jwks_uri: `${issuer}/keys` }));
}).listen(8443);

https.createServer(tls, (request, response) => {
  const host = process.env.KUBERNETES_SERVICE_HOST;
  const headers = { ...request.headers, host, authorization: `Bearer ${account('token')}` };
  const passed = https.request({ host, method: request.method, path: request.url, headers, ca: account('ca.crt') }, answer => {
    response.writeHead(answer.statusCode, answer.headers).flushHeaders();
    answer.on('error', () => response.destroy()).pipe(response);
  });
  response.on('close', () => passed.destroy());
  request.pipe(passed.on('error', () => response.destroy()));
}).listen(6443);
