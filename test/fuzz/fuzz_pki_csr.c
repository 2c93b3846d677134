/* Requests for certificates, and what signers write: PEM. */
#include "pki/csr.h"
#include "codec/base64.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf_auto struct buf text = BUF_INIT;
    struct err err = {0};
    base64_encode(&text, data, size);
    json_auto_t *subject = csr_subject(buf_str(&text), &err);
    assert(subject || err.code == ERR_INVALID);
    int rc = csr_check_issued(buf_str(&text), &err);
    assert(rc || !subject);
    return 0;
}
