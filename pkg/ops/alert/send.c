/* See send.h. */
#include "alert/send.h"

#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/portable.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "https/https.h"

#include <ctype.h>
#include <curl/curl.h>
#include <limits.h>
#include <time.h>
#include <unistd.h>

#define POST_TIMEOUT_MS 30000
#define ANSWER_MAX 4096
#define REASON_MAX 200
#define SECRET_MIN 8 /* shorter parts of a URL are words, such as "api" or "hooks" */
#define MAIL_CONNECT_TIMEOUT_S 60L
#define MAIL_REPLY_TIMEOUT_S                                                       \
    600L /* RFC 5321, 4.5.3.2: a shorter wait for the last reply causes duplicates \
          */
#define MAIL_TIMEOUT_S 900L
#define SUBJECT_MAX 200
#define LINE_BYTES 57 /* make 76 digits */

bool alert_is_mail_address(const char *text)
{
    const char *at = strchr(text, '@');
    for (const char *p = text; *p; p++)
        if (p != at && !isalnum((unsigned char)*p) && !strchr(".-_+='", *p))
            return false;
    return at && at != text && at[1];
}

/* The caller's; NULL: the URL has no such part. */
static char *url_part(const char *url, CURLUPart which, unsigned flags)
{
    CURLU *parts = curl_url();
    char *part = NULL;
    if (!curl_url_set(parts, CURLUPART_URL, url, 0))
        curl_url_get(parts, which, &part, flags);
    char *copy = mem_strdup(part);
    curl_free(part);
    curl_url_cleanup(parts);
    return copy;
}

/* Overwrites in text what may be a token of the URL. Servers repeat the path in their error pages. */
static void hide_secrets(char *text, const char *url)
{
    mem_auto char *parts = mem_strdup(url);
    char *rest = NULL;
    for (const char *part = strtok_r(parts, "/?&=:@#", &rest); part; part = strtok_r(NULL, "/?&=:@#", &rest))
        for (char *at = text; strlen(part) >= SECRET_MIN && (at = strstr(at, part)); at += strlen(part))
            memset(at, '*', strlen(part));
}

/* The beginning of a receiver's answer as one line for the log; the caller's. */
static char *reason_of(const struct buf *answer, const char *url)
{
    char *reason = mem_strdup(buf_str(answer));
    hide_secrets(reason, url);
    size_t len = strnlen(reason, REASON_MAX);
    for (size_t i = 0; i < len; i++)
        if (reason[i] < ' ' || reason[i] > '~')
            reason[i] = ' ';
    reason[len] = '\0';
    return reason;
}

/* ---- POST ---- */

static int post(const struct alert_attempt *a, struct err *err)
{
    static const char *const headers[] = {"Content-Type: application/json", NULL};
    json_auto_t *message = alert_message(alert_format_of(a->receiver), a->size, a->alerts, a->node);
    https_answer_auto struct https_answer answer = {0};
    buf_auto struct buf body = BUF_INIT;
    struct https_client *client;
    json_dump_buf(&body, message);
    int rc = https_open(&client, &(struct https_options){.plain_too = true, .by_proxy = true}, err);
    if (rc)
        return rc;
    const struct https_request request = {.url = a->receiver,
                                          .headers = headers,
                                          .body = &body,
                                          .timeout_ms = POST_TIMEOUT_MS,
                                          .answer_max = ANSWER_MAX,
                                          .give_up = a->give_up};
    rc = https_do(client, &request, &answer, err);
    https_close(client);
    if (answer.status / 100 == 2)
        return 0;
    if (rc && answer.status < 300)
        return rc;
    mem_auto char *reason = reason_of(&answer.body, a->receiver);
    bool rejected = answer.status / 100 == 4 && answer.status != 408 && answer.status != 429;
    return err_set(err, rejected ? ERR_INVALID : ERR_UNAVAILABLE, "it responded with status %d%s%s",
                   answer.status, *reason ? ": " : "", reason);
}

/* ---- mail ---- */

struct mailing {
    const struct alert_attempt *attempt;
    struct buf text;    /* what is still to be sent */
    struct buf refusal; /* the server's last negative reply */
};

/* RFC 5322. The text is in base64, so that none of it means anything to a server. */
static void compose(struct buf *out, const char *from, const struct alert_attempt *a)
{
    json_auto_t *message = alert_message(&alert_format_mail, a->size, a->alerts, a->node);
    const char *title = json_str_or_empty(message, "title"), *text = json_str_or_empty(message, "text");
    char date[40];
    time_t now = time(NULL);
    strftime(date, sizeof(date), "%a, %d %b %Y %T +0000", gmtime_r(&now, &(struct tm){0}));
    buf_printf(out, "From: katena <%s>\r\nTo: <%s>\r\nDate: %s\r\nMessage-ID: <%s%s>\r\nSubject: ", from,
               a->receiver, date, a->mail_id, strchr(from, '@'));
    for (size_t i = 0; title[i] && i < SUBJECT_MAX; i++)
        buf_append(out, isprint((unsigned char)title[i]) ? title + i : "?", 1);
    buf_puts(out, "\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
                  "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n");
    for (size_t len; (len = strnlen(text, LINE_BYTES)); text += len) {
        base64_encode(out, text, len);
        buf_puts(out, "\r\n");
    }
}

/* libcurl sends the URL's path with EHLO, or else the host name without its domain, which strict servers
 * reject. A host name without a domain gets that of the sender. The caller's. */
static char *with_ehlo_name(const char *server, const char *from)
{
    mem_auto char *path = url_part(server, CURLUPART_PATH, 0);
    char host[HOST_NAME_MAX + 1] = "";
    if ((path && strlen(path) > 1) || gethostname(host, HOST_NAME_MAX))
        return mem_strdup(server);
    const char *slash = server[strlen(server) - 1] == '/' ? "" : "/";
    if (strchr(host, '.'))
        return mem_printf("%s%s%s", server, slash, host);
    return mem_printf("%s%s%s.%s", server, slash, host, strchr(from, '@') + 1);
}

static size_t read_mail(char *out, size_t size, size_t count, void *arg)
{
    struct mailing *m = arg;
    size_t len = m->text.len < size * count ? m->text.len : size * count;
    memcpy(out, buf_str(&m->text), len);
    buf_consume(&m->text, len);
    if (!len)
        *m->attempt->submitted = true;
    return len;
}

static size_t note_reply(const char *line, size_t size, size_t count, void *arg)
{
    struct mailing *m = arg;
    size_t len = size * count;
    if (len && (*line == '4' || *line == '5')) {
        buf_clear(&m->refusal);
        buf_append(&m->refusal, line, len);
    }
    return len;
}

static int is_given_up(void *arg, curl_off_t to_get, curl_off_t got, curl_off_t to_send, curl_off_t sent)
{
    const struct mailing *m = arg;
    (void)to_get, (void)got, (void)to_send, (void)sent;
    return *m->attempt->give_up;
}

static void set_transfer_options(CURL *curl, struct mailing *m)
{
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, read_mail);
    curl_easy_setopt(curl, CURLOPT_READDATA, m);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, note_reply);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, m);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, is_given_up);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, m);
    mem_auto char *no_proxy = no_proxy_value("no_proxy");
    curl_easy_setopt(curl, CURLOPT_NOPROXY, no_proxy);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, MAIL_CONNECT_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_SERVER_RESPONSE_TIMEOUT, MAIL_REPLY_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, MAIL_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    /* QUIT is then sent within the transfer, where is_given_up can end the wait for its reply. */
    curl_easy_setopt(curl, CURLOPT_FORBID_REUSE, 1L);
}

static int mail(const char *server, const struct alert_attempt *a, struct err *err)
{
    mem_auto char *login = url_part(server, CURLUPART_USER, CURLU_URLDECODE);
    const char *from = a->options->from ?: login && alert_is_mail_address(login) ? login : a->receiver;
    mem_auto char *url = with_ehlo_name(server, from);
    struct mailing m = {a, BUF_INIT, BUF_INIT};
    char why[CURL_ERROR_SIZE] = "";
    compose(&m.text, from, a);
    CURL *curl = curl_easy_init();
    struct curl_slist *receivers = curl_slist_append(NULL, a->receiver);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_USE_SSL, (long)(login ? CURLUSESSL_ALL : CURLUSESSL_NONE));
    if (portable_ca_file())
        curl_easy_setopt(curl, CURLOPT_CAINFO, portable_ca_file());
    curl_easy_setopt(curl, CURLOPT_MAIL_FROM, from);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, receivers);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
    set_transfer_options(curl, &m);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    curl_slist_free_all(receivers);
    mem_auto char *reason = reason_of(&m.refusal, server);
    buf_free(&m.text);
    buf_free(&m.refusal);
    if (!code)
        return 0;
    return err_set(err, *reason == '5' ? ERR_INVALID : ERR_UNAVAILABLE, "%s%s%s",
                   *why ? why : curl_easy_strerror(code), *reason ? ": " : "", reason);
}

int alert_send(const struct alert_attempt *attempt, struct err *err)
{
    bool by_mail = alert_is_mail_address(attempt->receiver);
    const char *url = by_mail ? attempt->options->smtp ?: "smtp://localhost" : attempt->receiver;
    mem_auto char *host = https_url_host(url);
    int rc = by_mail ? mail(url, attempt, err) : post(attempt, err);
    return rc ? err_wrap(err, "%s", host) : 0;
}
