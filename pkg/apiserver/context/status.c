/* Status objects (meta/v1): the response to every failed request and to some successful ones. */
#include "context/shared.h"

#include "codec/json.h"

/* The reason of an HTTP status where no error code says it better. */
static const char *reason_of_status(int status)
{
    static const struct {
        int status;
        const char *reason;
    } table[] = {
        {400, "BadRequest"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "NotFound"},
        {405, "MethodNotAllowed"},
        {406, "NotAcceptable"},
        {408, "Timeout"},
        {409, "Conflict"},
        {410, "Expired"},
        {413, "RequestEntityTooLarge"},
        {415, "UnsupportedMediaType"},
        {422, "Invalid"},
        {429, "TooManyRequests"},
        {500, "InternalError"},
        {503, "ServiceUnavailable"},
        {504, "Timeout"},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++)
        if (table[i].status == status)
            return table[i].reason;
    return "";
}

static void status_dump(struct buf *out, int code, const char *reason, const char *message,
                        const json_t *details, const char *continue_token)
{
    json_auto_t *status = json_object();
    json_set_str(status, "kind", "Status");
    json_set_str(status, "apiVersion", "v1");
    json_object_set_new(status, "metadata", json_pack("{ss*}", "continue", continue_token));
    json_set_str(status, "status", code < 400 ? "Success" : "Failure");
    if (message && *message) {
        /* A message may quote bytes of a client that are no UTF-8; they must not cost the answer. */
        json_t *text = json_string(message);
        if (!text) {
            struct buf clean = BUF_INIT;
            for (const char *p = message; *p; p++)
                buf_putc(&clean, (unsigned char)*p < 0x80 ? *p : '?');
            text = json_string(buf_str(&clean));
            buf_free(&clean);
        }
        json_object_set_new(status, "message", text);
    }
    if (code >= 400 && *reason)
        json_set_str(status, "reason", reason);
    if (details && json_object_size(details) > 0)
        json_object_set_new(status, "details", json_deep_copy(details));
    if (code >= 400)
        json_set_int(status, "code", code);
    json_dump_buf(out, status);
}

void api_status_text(struct buf *out, int code, const char *message, const json_t *details)
{
    status_dump(out, code, reason_of_status(code), message, details, NULL);
}

/* Whether the details of a failure say what it is about. They do where apimachinery has a constructor that
 * takes a resource; what is wrong with the request itself is about nothing. */
static bool names_subject(int code)
{
    static const int codes[] = {ERR_NOT_FOUND, ERR_EXISTS, ERR_CONFLICT,  ERR_STALE,
                                ERR_INVALID,   ERR_METHOD, ERR_FORBIDDEN, ERR_TIMEOUT};
    for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
        if (codes[i] == code)
            return true;
    return false;
}

int api_status_of(struct buf *out, const struct api_failure *failure)
{
    int code = failure->err->code;
    json_auto_t *details = json_object();
    const struct {
        const char *name, *value;
    } subject[] = {{"name", failure->name}, {"group", failure->group}, {"kind", failure->kind}};
    for (size_t i = 0; i < sizeof(subject) / sizeof(*subject); i++)
        if (names_subject(code) && subject[i].value && *subject[i].value)
            json_set_str(details, subject[i].name, subject[i].value);
    if (json_array_size(failure->causes) > 0)
        json_object_set_new(details, "causes", json_deep_copy(failure->causes));
    if (failure->retry_after_s)
        json_set_int(details, "retryAfterSeconds", failure->retry_after_s);
    status_dump(out, err_http_status(code), err_reason(code),
                failure->message ? failure->message : failure->err->message, details,
                failure->continue_token);
    return err_http_status(code);
}
