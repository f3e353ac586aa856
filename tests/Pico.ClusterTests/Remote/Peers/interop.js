// The gRPC service of interop.proto, which NODE_PATH must find.
const definition = require('@grpc/proto-loader').loadSync(require.resolve('interop.proto'));
module.exports = require('@grpc/grpc-js').loadPackageDefinition(definition).pico.interop.Interop;
