#include "CMartletSuites.h"

// Weak, so that a NIOSSL without this function fails only the setting that needs it (ADR 30).
__attribute__((weak)) int CNIOBoringSSL_SSL_CTX_set1_tls13_ciphers(
    void *context, const uint16_t *ids, const uint32_t *flags, size_t count);

bool ms_set_tls13_suites(void *context, const uint16_t *ids, size_t count) {
    if (CNIOBoringSSL_SSL_CTX_set1_tls13_ciphers == NULL) return false;
    return CNIOBoringSSL_SSL_CTX_set1_tls13_ciphers(context, ids, NULL, count) == 1;
}
