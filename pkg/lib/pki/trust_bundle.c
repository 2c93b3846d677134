/* See trust_bundle.h. The keys of `anchors` are the certificates in base64. */
#include "pki/trust_bundle.h"

#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "pki/pem_blocks.h"

#define PEM_LINE 64

static int collect(void *anchors, size_t index, gnutls_x509_crt_t cert, const struct buf *der,
                   struct err *err)
{
    buf_auto struct buf base64 = BUF_INIT;
    if (gnutls_x509_crt_get_ca_status(cert, NULL) <= 0)
        return err_set(err, ERR_INVALID, "entry %zu does not have the CA bit set", index);
    base64_encode(&base64, der->data, der->len);
    json_object_set_new(anchors, buf_str(&base64), json_true());
    return 0;
}

static int collect_once(void *anchors, size_t index, gnutls_x509_crt_t cert, const struct buf *der,
                        struct err *err)
{
    int rc = collect(anchors, index, cert, der, err);
    if (!rc && json_object_size(anchors) == index)
        return err_set(err, ERR_INVALID, "entry %zu is a duplicate trust anchor", index);
    return rc;
}

int trust_bundle_check(const char *pem, struct err *err)
{
    json_auto_t *anchors = json_object();
    return pem_each_certificate(pem, collect_once, anchors, err);
}

int trust_bundle_collect(json_t *anchors, const char *pem, struct err *err)
{
    return pem_each_certificate(pem, collect, anchors, err);
}

void trust_bundle_write(struct buf *out, const json_t *anchors)
{
    size_t count;
    mem_auto const char **sorted = json_sorted_keys(anchors, &count);
    for (size_t i = 0; i < count; i++) {
        buf_puts(out, "-----BEGIN CERTIFICATE-----\n");
        for (size_t at = 0, len = strlen(sorted[i]); at < len; at += PEM_LINE)
            buf_printf(out, "%.*s\n", PEM_LINE, sorted[i] + at);
        buf_puts(out, "-----END CERTIFICATE-----\n");
    }
}
