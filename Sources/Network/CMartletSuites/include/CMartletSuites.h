#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Limits the TLS 1.3 suites of an `SSL_CTX`. Returns false if NIOSSL's BoringSSL cannot.
bool ms_set_tls13_suites(void *context, const uint16_t *ids, size_t count);
