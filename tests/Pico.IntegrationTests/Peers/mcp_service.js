// An MCP server with sessions, on the SDK's own Express application, which checks Host. Its tool "who" gives its port, which tells replicas apart.
const { randomUUID } = require('crypto');
const { createMcpExpressApp } = require('@modelcontextprotocol/sdk/server/express.js');
const { McpServer } = require('@modelcontextprotocol/sdk/server/mcp.js');
const { StreamableHTTPServerTransport } = require('@modelcontextprotocol/sdk/server/streamableHttp.js');

const port = process.argv[2];
const sessions = new Map();

async function begin() {
  const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: randomUUID, onsessioninitialized: id => sessions.set(id, transport) });
  const server = new McpServer({ name: 'service', version: '1' });
  server.registerTool('who', {}, () => ({ content: [{ type: 'text', text: port }] }));
  await server.connect(transport);
  return transport;
}

createMcpExpressApp().all('/mcp', async (request, response) => {
  const id = request.headers['mcp-session-id'];
  const transport = id ? sessions.get(id) : await begin();
  if (transport) await transport.handleRequest(request, response, request.body);
  else response.status(404).send('No such session.');
}).listen(port, '127.0.0.1');
