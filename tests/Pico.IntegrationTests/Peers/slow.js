// A service that answers after a second. As Node.js ships, it drops a request whose client closes its side before that.
require('http').createServer((request, response) => {
  request.resume();
  setTimeout(() => response.end('done'), 1000);
}).listen(process.argv[2], '127.0.0.1');
