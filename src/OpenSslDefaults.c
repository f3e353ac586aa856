// Native.props links this between the runtime and the OpenSSL that a program holds. It sets two things that SslStream cannot set.
#include <stdint.h>

// The linker's system root has no headers of OpenSSL.
#define SSL_CTRL_MODE 33
#define SSL_MODE_RELEASE_BUFFERS 0x10
#define SSL_OP_NO_TX_CERTIFICATE_COMPRESSION (UINT64_C(1) << 32)
#define SSL_OP_NO_RX_CERTIFICATE_COMPRESSION (UINT64_C(1) << 33)
long SSL_CTX_ctrl(void *context, int command, long number, void *pointer);
uint64_t SSL_CTX_set_options(void *context, uint64_t options);
void *__real_SSL_CTX_new(const void *method);

void *__wrap_SSL_CTX_new(const void *method)
{
    void *context = __real_SSL_CTX_new(method);
    if (!context)
        return context;
    // Most of a server's connections are idle, and each would keep about 16 KiB of buffers.
    SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS, 0);
    // Otherwise any peer could make the program decompress its data, before the peer is authenticated.
    SSL_CTX_set_options(context, SSL_OP_NO_TX_CERTIFICATE_COMPRESSION | SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
    return context;
}
