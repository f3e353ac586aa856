// A service that answers after 20 ms. As Node.js ships, it drops a request whose client closes its side before that.
require('http').createServer((request, response) => {
  request.resume();
  setTimeout(() => response.end('done'), 20);
}).listen(process.argv[2], '127.0.0.1');
