/* What a server behind a proxy answers: the same body comes out, in whichever pieces it comes in. */
#include "http/proxy/framing.h"
#include "http/proxy/rewrite.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void receive(struct buf *out, const uint8_t *data, size_t size, size_t piece)
{
    buf_auto struct buf in = BUF_INIT, head = BUF_INIT;
    struct framing_body body = {0};
    int status = 0;
    for (size_t at = 0; at < size && status >= 0; at += piece) {
        buf_append(&in, data + at, size - at < piece ? size - at : piece);
        if (!status) {
            status = framing_take_head(&in, &head);
            framing_body_init(&body, &head, status, false);
        }
        if (status > 0)
            framing_body_take(&body, &in, out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf_auto struct buf whole = BUF_INIT, pieces = BUF_INIT, page = BUF_INIT;
    size = size < 8192 ? size : 8192; /* below all bounds */
    receive(&whole, data, size, size);
    receive(&pieces, data, size, 3);
    assert(whole.len == pieces.len && !memcmp(buf_str(&whole), buf_str(&pieces), whole.len));
    rewrite_html(&page, &(struct rewrite){"/proxy", {"pod:80", "api"}}, &whole);
    return 0;
}
