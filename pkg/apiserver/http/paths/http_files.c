/* Serves the public files below /ui, which extensions bring. */
#include "http/http_internal.h"

#include "base/mem.h"

#include <assert.h>
#define ZLIB_CONST
#include <zlib.h>

#define WINDOW_GZIP (15 + 16)

/* Nothing comes from elsewhere or goes there, no text becomes markup or code, and no other page frames it. */
static const char *const guards[][2] = {
    {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                                "connect-src 'self'; base-uri 'none'; form-action 'none'; "
                                "frame-ancestors 'none'; require-trusted-types-for 'script'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Referrer-Policy", "no-referrer"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
};

static struct MHD_Response *constant(const void *bytes, size_t len)
{
    return MHD_create_response_from_buffer(len, (void *)(uintptr_t)bytes, MHD_RESPMEM_PERSISTENT);
}

static struct MHD_Response *unpacked(const struct api_file *file)
{
    unsigned char *bytes = mem_alloc(file->len);
    z_stream z = {.next_in = file->gzip,
                  .avail_in = (uInt)file->gzip_len,
                  .next_out = bytes,
                  .avail_out = (uInt)file->len};
    int rc = inflateInit2(&z, WINDOW_GZIP) ?: inflate(&z, Z_FINISH);
    assert(rc == Z_STREAM_END);
    inflateEnd(&z);
    return MHD_create_response_from_buffer(file->len, bytes, MHD_RESPMEM_MUST_FREE);
}

enum MHD_Result http_files_run(struct http_request *request)
{
    const char *name = *request->route.name ? request->route.name : "index.html";
    const struct api_file *file = http_extensions_file(request->http->server, name);
    if (!file || (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0))
        return http_reply_not_found(request);
    bool known = !strcmp(http_header(request, "If-None-Match") ?: "", file->tag);
    bool packed = http_reads_gzip(request);
    struct MHD_Response *response = known    ? constant("", 0)
                                    : packed ? constant(file->gzip, file->gzip_len)
                                             : unpacked(file);
    if (packed)
        http_tell_gzip(response);
    MHD_add_response_header(response, "Content-Type", file->type);
    MHD_add_response_header(response, "ETag", file->tag);
    for (size_t i = 0; i < sizeof(guards) / sizeof(*guards); i++)
        MHD_add_response_header(response, guards[i][0], guards[i][1]);
    return http_queue(request, known ? MHD_HTTP_NOT_MODIFIED : MHD_HTTP_OK, response);
}
