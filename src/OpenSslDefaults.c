// Native.props links this between the runtime and the OpenSSL that a program holds. It sets what SslStream cannot set, and reads the
// machine's openssl.cnf. That file was written for another OpenSSL, and the runtime would crash over it. OpenSslConfiguration.cs tells the user.
#define _GNU_SOURCE
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

// The linker's system root has no headers of OpenSSL.
#define CONF_MFLAGS_IGNORE_ERRORS 0x1
#define CONF_R_NO_SUCH_FILE 114
#define ERR_LIB_USER 128
#define ERR_LIB_OFFSET 23
#define ERR_REASON_MASK 0x7FFFFF
#define ERR_SYSTEM_FLAG 0x80000000
#define OPENSSL_INIT_NO_LOAD_CONFIG 0x80
#define OPENSSL_INIT_NO_ATEXIT 0x80000
#define SSL_CTRL_MODE 33
#define SSL_CTRL_SET_GROUPS_LIST 92
#define SSL_MODE_RELEASE_BUFFERS 0x10
#define SSL_OP_NO_TX_CERTIFICATE_COMPRESSION (UINT64_C(1) << 32)
#define SSL_OP_NO_RX_CERTIFICATE_COMPRESSION (UINT64_C(1) << 33)
typedef struct { char *section, *name, *value; } CONF_VALUE;
typedef struct { unsigned long error; const char *string; } ERR_STRING_DATA;
char *CONF_get1_default_config_file(void);
int CONF_modules_load(const void *configuration, const char *application, unsigned long flags);
void ERR_clear_error(void);
unsigned long ERR_get_error_all(const char **file, int *line, const char **function, const char **data, int *flags);
int ERR_load_strings_const(const ERR_STRING_DATA *strings);
void ERR_new(void);
unsigned long ERR_peek_last_error(void);
const char *ERR_reason_error_string(unsigned long error);
void ERR_set_error(int library, int reason, const char *format, ...);
void *EVP_MD_fetch(void *library, const char *algorithm, const char *properties);
void EVP_MD_free(void *digest);
int EVP_set_default_properties(void *library, const char *properties);
void NCONF_free(void *configuration);
void *NCONF_get_section(const void *configuration, const char *section);
char *NCONF_get_string(const void *configuration, const char *section, const char *name);
int NCONF_load(void *configuration, const char *file, long *line);
void *NCONF_new(void *method);
int OPENSSL_init_crypto(uint64_t options, const void *settings);
int OPENSSL_sk_num(const void *list);
void *OPENSSL_sk_value(const void *list, int index);
int OSSL_LIB_CTX_get_conf_diagnostics(void *library);
void OSSL_LIB_CTX_set_conf_diagnostics(void *library, int value);
int OSSL_PROVIDER_available(void *library, const char *name);
void *OSSL_PROVIDER_load(void *library, const char *name);
long SSL_CTX_ctrl(void *context, int command, long number, void *pointer);
void SSL_CTX_free(void *context);
uint64_t SSL_CTX_set_options(void *context, uint64_t options);
const void *TLS_method(void);
int __real_OPENSSL_init_ssl(uint64_t options, const void *settings);
int __real_SSL_CONF_cmd(void *configuration, const char *name, const char *value);
void *__real_SSL_CTX_new(const void *method);

// The runtime's binding.
int32_t CryptoNative_EnsureOpenSslInitialized(void);
void __real_CryptoNative_EnsureLibSslInitialized(void);

// OpenSSL's own choice, but the first message has a key only for X25519 (the star). With one for X25519MLKEM768 it would need two packets,
// and some firewalls read only one. A server that prefers that group, as this list makes Pico's do, asks for the key: one more round trip.
#define GROUPS "?X25519MLKEM768 / ?*X25519:?secp256r1 / ?X448:?secp384r1:?secp521r1 / ?ffdhe2048:?ffdhe3072"

#define TEXT_SIZE 400
#define UNUSABLE_FILE 1 // the reason of Pico's error

// Only load_file and try_file write these, each once.
static const char *file = "openssl.cnf";
static char fault[TEXT_SIZE];       // why the file cannot be used
static char passed_over[TEXT_SIZE]; // what of it has no effect
static bool has_groups;
static __thread bool is_trying;

// Cuts what does not fit.
static void append(char *text, const char *separator, const char *more)
{
    size_t length = strlen(text);
    if (more && *more)
        snprintf(text + length, TEXT_SIZE - length, "%s%s", length ? separator : "", more);
}

// Empties OpenSSL's queue of errors, and puts the first into the text: the others follow from it. True if any of them names FIPS.
static bool take_errors(char *text)
{
    bool names_fips = false;
    const char *details;
    for (unsigned long error; (error = ERR_get_error_all(NULL, NULL, NULL, &details, NULL)) != 0;)
    {
        names_fips |= strcasestr(details, "fips") != NULL;
        if (*text)
            continue;
        append(text, "", error & ERR_SYSTEM_FLAG ? strerror(error & ERR_REASON_MASK) : ERR_reason_error_string(error));
        append(text, ": ", details);
    }
    if (!*text)
        append(text, "", "OpenSSL reports no cause");
    return names_fips;
}

// OpenSSL goes on without a word if it cannot load a provider.
static void review_providers(const void *configuration)
{
    const char *start = NCONF_get_string(configuration, NULL, "openssl_conf");
    const char *section = start ? NCONF_get_string(configuration, start, "providers") : NULL;
    const void *providers = section ? NCONF_get_section(configuration, section) : NULL;
    for (int i = 0; i < OPENSSL_sk_num(providers); i++)
    {
        const CONF_VALUE *provider = OPENSSL_sk_value(providers, i);
        const char *activate = NCONF_get_string(configuration, provider->value, "activate");
        const char *identity = NCONF_get_string(configuration, provider->value, "identity");
        const char *name = identity ? identity : provider->name;
        bool is_wanted = activate && (strcasecmp(activate, "on") == 0 || strpbrk(activate, "1yYtT") == activate); // or 1, yes, true
        if (!is_wanted || OSSL_PROVIDER_available(NULL, name))
            continue;
        char *text = strcasestr(name, "fips") ? fault : passed_over;
        append(text, "; ", "Pico cannot load the provider");
        append(text, " ", name);
    }
}

static void apply(void *configuration)
{
    char cause[TEXT_SIZE] = "";
    if (NCONF_load(configuration, file, NULL) <= 0)
    {
        if ((ERR_peek_last_error() & ERR_REASON_MASK) == CONF_R_NO_SUCH_FILE)
            return;
        take_errors(cause);
        append(passed_over, "", "the whole file, because of");
        append(passed_over, " ", cause);
        return;
    }
    if (CONF_modules_load(configuration, NULL, 0) <= 0)
    {
        // Who asks for FIPS must not get TLS without it.
        bool is_final = take_errors(cause) || OSSL_LIB_CTX_get_conf_diagnostics(NULL);
        append(is_final ? fault : passed_over, "", cause);
        if (is_final)
            return;
        // The machine's rules for TLS may stand after the part that has failed.
        CONF_modules_load(configuration, NULL, CONF_MFLAGS_IGNORE_ERRORS);
    }
    review_providers(configuration);
}

// In place of OpenSSL's own loading, after whose failure nothing would work, not even a hash.
static void load_file(void)
{
    OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
    const char *name = CONF_get1_default_config_file();
    if (name)
        file = name;
    void *configuration = NCONF_new(NULL);
    if (*file && configuration)
        apply(configuration);
    NCONF_free(configuration);
    // Since OpenSSL 3.4, config_diagnostics also makes a wrong line about TLS fatal. Debian sets it, and its OpenSSL 3.0 passes over such lines.
    OSSL_LIB_CTX_set_conf_diagnostics(NULL, 0);

    void *digest = EVP_MD_fetch(NULL, "SHA256", NULL);
    if (!digest && !*fault)
        append(fault, "", "its providers and default_properties leave no algorithms, as when they ask for FIPS, which Pico does not offer");
    EVP_MD_free(digest);
    // A program without TLS still needs hashes and random numbers.
    if (*fault)
    {
        OSSL_PROVIDER_load(NULL, "default");
        EVP_set_default_properties(NULL, "");
    }
    ERR_clear_error();
}

// OpenSSL applies the lines about TLS only when it makes a context.
static void try_file(void)
{
    CryptoNative_EnsureOpenSslInitialized();
    if (!*fault)
    {
        is_trying = true;
        void *context = __real_SSL_CTX_new(TLS_method());
        is_trying = false;
        if (!context)
            take_errors(fault);
        SSL_CTX_free(context);
        ERR_clear_error();
    }
    if (!*fault)
        return;

    // For TLS that nobody has foreseen at the start. The runtime puts this text into its exception.
    static char reason[2 * TEXT_SIZE];
    static ERR_STRING_DATA reasons[] = { { (ERR_LIB_USER << ERR_LIB_OFFSET) | UNUSABLE_FILE, reason }, { 0, NULL } };
    snprintf(reason, sizeof reason, "OpenSSL's configuration %.200s cannot be used (%s). Correct it, or set OPENSSL_CONF=/dev/null", file, fault);
    ERR_load_strings_const(reasons);
}

static bool is_usable(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, try_file);
    return !*fault;
}

void pico_review_openssl(const char **its_file, const char **its_fault, const char **its_passed_over)
{
    is_usable();
    *its_file = file;
    *its_fault = fault;
    *its_passed_over = passed_over;
}

int __wrap_OPENSSL_init_ssl(uint64_t options, const void *settings)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load_file);
    return __real_OPENSSL_init_ssl(options, settings);
}

// It makes a context, and does not look whether it has got one.
void __wrap_CryptoNative_EnsureLibSslInitialized(void)
{
    if (is_usable())
        __real_CryptoNative_EnsureLibSslInitialized();
}

// OpenSSL calls it for each of the file's lines about TLS.
int __wrap_SSL_CONF_cmd(void *configuration, const char *name, const char *value)
{
    int result = __real_SSL_CONF_cmd(configuration, name, value);
    if (is_trying && result > 0)
    {
        bool is_one_curve = strcasecmp(name, "ECDHParameters") == 0 && !strcasestr(value, "auto");
        has_groups |= is_one_curve || strcasecmp(name, "Groups") == 0 || strcasecmp(name, "Curves") == 0;
    }
    else if (is_trying)
    {
        append(passed_over, "; ", name);
        append(passed_over, " = ", value);
    }
    return result;
}

void *__wrap_SSL_CTX_new(const void *method)
{
    if (!is_usable())
    {
        ERR_new();
        ERR_set_error(ERR_LIB_USER, UNUSABLE_FILE, NULL);
        return NULL;
    }
    void *context = __real_SSL_CTX_new(method);
    if (!context)
        return context;
    if (!has_groups)
        SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, GROUPS);
    // Most of a server's connections are idle, and each would keep about 16 KiB of buffers.
    SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS, 0);
    // Otherwise any peer could make the program decompress its data, before the peer is authenticated.
    SSL_CTX_set_options(context, SSL_OP_NO_TX_CERTIFICATE_COMPRESSION | SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
    // A line that was passed over leaves an error behind, which the runtime would take for that of a later call.
    ERR_clear_error();
    return context;
}
