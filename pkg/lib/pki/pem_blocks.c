/* See pem_blocks.h. */
#include "pki/pem_blocks.h"

#include "base/mem.h"
#include "codec/base64.h"

#include <string.h>

#define ANY_BEGIN "-----BEGIN "
#define BEGIN ANY_BEGIN "CERTIFICATE-----"
#define END "-----END CERTIFICATE-----"

static int read_block(const char *block, size_t index, pem_certificate_fn fn, void *arg, struct err *err)
{
    if (strncmp(block, BEGIN, strlen(BEGIN)) != 0)
        return err_set(err, ERR_INVALID, "entry %zu is not a CERTIFICATE block", index);
    const char *body = block + strlen(BEGIN), *end = strstr(body, END);
    mem_auto char *base64 = mem_strndup(body, end ? (size_t)(end - body) : 0);
    buf_auto struct buf der = BUF_INIT;
    gnutls_x509_crt_t cert = NULL;
    bool parses =
        base64_decode(&der, base64) && der.len && gnutls_x509_crt_init(&cert) >= 0 &&
        gnutls_x509_crt_import(cert, &(gnutls_datum_t){(unsigned char *)der.data, (unsigned)der.len},
                               GNUTLS_X509_FMT_DER) >= 0;
    int rc = parses ? fn(arg, index, cert, &der, err)
                    : err_set(err, ERR_INVALID, "entry %zu does not parse as X.509", index);
    gnutls_x509_crt_deinit(cert);
    return rc;
}

int pem_each_certificate(const char *text, pem_certificate_fn fn, void *arg, struct err *err)
{
    size_t count = 0;
    for (const char *block = text; (block = strstr(block, ANY_BEGIN)); block++) {
        int rc = block == text || block[-1] == '\n' ? read_block(block, count++, fn, arg, err) : 0;
        if (rc)
            return rc;
    }
    return count ? 0 : err_set(err, ERR_INVALID, "must contain at least one certificate");
}
