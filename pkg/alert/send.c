/* See send.h; and which receivers there can be. */
#include "alert/send.h"

#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "https/https.h"

#include <ctype.h>
#include <curl/curl.h>
#include <time.h>

#define TIMEOUT_MS 10000L
#define ANSWER_MAX 4096
#define SUBJECT_MAX 200
#define LINE_BYTES 57 /* make 76 digits */
#define AFTER_MIN_US 1000000
#define AFTER_MAX_US INT64_C(86400000000)

/* With or without an s behind the scheme. */
static bool is_url(const char *text, const char *scheme)
{
    size_t len = strlen(scheme);
    mem_auto char *host = https_url_host(text);
    return host && !strncmp(text, scheme, len) &&
           (!strncmp(text + len, "://", 3) || !strncmp(text + len, "s://", 4));
}

static bool is_address(const char *text)
{
    const char *at = strchr(text, '@');
    for (const char *p = text; *p; p++)
        if (p != at && !isalnum((unsigned char)*p) && !strchr(".-_+='", *p))
            return false;
    return at && at != text && at[1];
}

int alert_options_take(struct alert_options *options, const char *name, const char *value, struct err *err)
{
    if (!strcmp(name, "alerts-after")) {
        bool good = timefmt_duration(value, &options->after_us) && options->after_us >= AFTER_MIN_US &&
                    options->after_us <= AFTER_MAX_US;
        return good ? 0 : err_set(err, ERR_INVALID, "takes a duration from 1s to 24h");
    }
    if (!strcmp(name, "alerts-smtp")) {
        options->smtp = value;
        return is_url(value, "smtp")
                   ? 0
                   : err_set(err, ERR_INVALID,
                             "takes smtp[s]://[USER:PASSWORD@]HOST[:PORT], with %%40 for an @ in USER");
    }
    if (!is_url(value, "http") && !is_address(value))
        return err_set(err, ERR_INVALID, "takes a URL with http:// or https://, or a mail address");
    if (options->receiver_count == ALERT_RECEIVERS_MAX)
        return err_set(err, ERR_INVALID, "may be given %d times", ALERT_RECEIVERS_MAX);
    options->receivers[options->receiver_count++] = value;
    return 0;
}

static int post(const char *url, const json_t *message, struct err *err)
{
    static const char *const headers[] = {"Content-Type: application/json", NULL};
    https_answer_auto struct https_answer answer = {0};
    buf_auto struct buf body = BUF_INIT;
    struct https_client *client;
    json_dump_buf(&body, message);
    int rc = https_open(&client, &(struct https_options){.plain_too = true, .by_proxy = true}, err);
    if (rc)
        return rc;
    const struct https_request request = {
        .url = url, .headers = headers, .body = &body, .timeout_ms = TIMEOUT_MS, .answer_max = ANSWER_MAX};
    rc = https_do(client, &request, &answer, err);
    https_close(client);
    if (answer.status / 100 == 2)
        return 0;
    return rc ?: err_set(err, ERR_UNAVAILABLE, "it answers with status %d", answer.status);
}

/* ---- mail ---- */

/* RFC 5322. The text is in base64, so that none of it means anything to a server. */
static void compose(struct buf *out, const char *from, const char *to, const json_t *message)
{
    const char *title = json_str_or_empty(message, "title"), *text = json_str_or_empty(message, "text");
    char date[40], id[RAND_UUID_MAX];
    time_t now = time(NULL);
    strftime(date, sizeof(date), "%a, %d %b %Y %T +0000", gmtime_r(&now, &(struct tm){0}));
    rand_uuid(id);
    buf_printf(out, "From: katena <%s>\r\nTo: <%s>\r\nDate: %s\r\nMessage-ID: <%s%s>\r\nSubject: ", from, to,
               date, id, strchr(from, '@'));
    for (size_t i = 0; title[i] && i < SUBJECT_MAX; i++)
        buf_append(out, isprint((unsigned char)title[i]) ? title + i : "?", 1);
    buf_puts(out, "\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
                  "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n");
    for (size_t len; (len = strnlen(text, LINE_BYTES)); text += len) {
        base64_encode(out, text, len);
        buf_puts(out, "\r\n");
    }
}

/* The caller's; NULL: the URL has none. */
static char *login_of(const char *url)
{
    CURLU *parts = curl_url();
    char *user = NULL;
    if (!curl_url_set(parts, CURLUPART_URL, url, 0))
        curl_url_get(parts, CURLUPART_USER, &user, CURLU_URLDECODE);
    char *login = mem_strdup(user);
    curl_free(user);
    curl_url_cleanup(parts);
    return login;
}

static size_t read_mail(char *out, size_t size, size_t count, void *arg)
{
    struct buf *text = arg;
    size_t len = text->len < size * count ? text->len : size * count;
    memcpy(out, buf_str(text), len);
    buf_consume(text, len);
    return len;
}

static int mail(const char *server, const char *to, const json_t *message, struct err *err)
{
    mem_auto char *login = login_of(server);
    const char *from = login && is_address(login) ? login : to;
    buf_auto struct buf text = BUF_INIT;
    char why[CURL_ERROR_SIZE] = "";
    compose(&text, from, to, message);
    CURL *curl = curl_easy_init();
    struct curl_slist *receivers = curl_slist_append(NULL, to);
    curl_easy_setopt(curl, CURLOPT_URL, server);
    curl_easy_setopt(curl, CURLOPT_USE_SSL, (long)(login ? CURLUSESSL_ALL : CURLUSESSL_NONE));
    curl_easy_setopt(curl, CURLOPT_MAIL_FROM, from);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, receivers);
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, read_mail);
    curl_easy_setopt(curl, CURLOPT_READDATA, &text);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, TIMEOUT_MS);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    curl_slist_free_all(receivers);
    return code ? err_set(err, ERR_UNAVAILABLE, "%s", *why ? why : curl_easy_strerror(code)) : 0;
}

int alert_send(const struct alert_options *options, const char *receiver, const json_t *message,
               struct err *err)
{
    bool by_mail = is_address(receiver);
    const char *url = by_mail ? options->smtp ?: "smtp://localhost" : receiver;
    mem_auto char *host = https_url_host(url);
    int rc = by_mail ? mail(url, receiver, message, err) : post(url, message, err);
    return rc ? err_wrap(err, "%s", host) : 0;
}
