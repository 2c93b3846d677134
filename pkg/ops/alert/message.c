/* See message.h. Limits are in bytes, which are never fewer than the characters that receivers count. */
#include "alert/message.h"

#include "base/mem.h"
#include "codec/json.h"
#include "https/https.h"

#include <fnmatch.h>
#include <sys/param.h>

#define TEXT_MAX 3500 /* Telegram, Slack and Google Chat take about 4,000 characters */
#define DISCORD_TEXT_MAX 2000
#define MAIL_TEXT_MAX 200000
#define SHORT_TEXT_MAX 500
#define MORE_MAX 32 /* room for "And N more." */
#define FORMAT_FRAGMENT "#format="
#define ZERO_WIDTH_SPACE "\xe2\x80\x8b"

struct content {
    const char *title, *text, *from;
    json_t *alerts;
};

struct alert_format {
    const char *name;
    const char *hosts[5]; /* patterns, up to a NULL */
    size_t text_max;
    /* Appends a byte so that it is shown and not interpreted; NULL: all are. */
    void (*escape)(struct buf *out, char byte);
    json_t *(*body)(const struct content *content);
};

/* ---- formats ---- */

static json_t *json_body(const struct content *c)
{
    return json_pack("{ss ss ss sO}", "title", c->title, "text", c->text, "from", c->from, "alerts",
                     c->alerts);
}

static json_t *mail_body(const struct content *c)
{
    return json_pack("{ss ss}", "title", c->title, "text", c->text);
}

static json_t *text_body(const struct content *c)
{
    return json_pack("{ss}", "text", c->text);
}

static json_t *slack_body(const struct content *c)
{
    return json_pack("{ss sb}", "text", c->text, "mrkdwn", false);
}

static json_t *discord_body(const struct content *c)
{
    return json_pack("{ss s{s[]}}", "content", c->text, "allowed_mentions", "parse");
}

/* An Adaptive Card with a paragraph for each line. A TextRun, unlike a TextBlock, is not Markdown. */
static json_t *teams_body(const struct content *c)
{
    json_t *paragraphs = json_array();
    for (const char *line = c->text; *line;) {
        size_t len = strcspn(line, "\n");
        json_array_append_new(paragraphs, json_pack("{ss s[{ss ss%}]}", "type", "RichTextBlock", "inlines",
                                                    "type", "TextRun", "text", line, len));
        line += len + (line[len] != '\0');
    }
    return json_pack("{ss s[{ss s{ss ss so}}]}", "type", "message", "attachments", "contentType",
                     "application/vnd.microsoft.card.adaptive", "content", "type", "AdaptiveCard", "version",
                     "1.2", "body", paragraphs);
}

static void escape_slack(struct buf *out, char byte)
{
    if (strchr("&<>", byte))
        buf_puts(out, byte == '&' ? "&amp;" : byte == '<' ? "&lt;" : "&gt;");
    else
        buf_putc(out, byte);
}

static void escape_discord(struct buf *out, char byte)
{
    if (strchr("\\*_~`|[<", byte))
        buf_putc(out, '\\');
    buf_putc(out, byte);
}

/* Slack's format has no allowed_mentions, so Discord would take @everyone for a mention. */
static void escape_discord_as_slack(struct buf *out, char byte)
{
    escape_slack(out, byte);
    if (byte == '@')
        buf_puts(out, ZERO_WIDTH_SPACE);
}

/* It has no escapes, and takes <users/all> for a mention and <URL|text> for a link. */
static void escape_google_chat(struct buf *out, char byte)
{
    buf_putc(out, byte);
    if (byte == '<')
        buf_puts(out, ZERO_WIDTH_SPACE);
}

static const struct alert_format formats[] = {
    {"json", {NULL}, TEXT_MAX, NULL, json_body},
    {"discord",
     {"discord.com", "*.discord.com", "discordapp.com", "*.discordapp.com"},
     DISCORD_TEXT_MAX,
     escape_discord,
     discord_body},
    {"google-chat", {"chat.googleapis.com"}, TEXT_MAX, escape_google_chat, text_body},
    {"slack", {"hooks.slack.com", "hooks.slack-gov.com"}, TEXT_MAX, escape_slack, slack_body},
    {"teams",
     {"*.webhook.office.com", "*.logic.azure.com", "*.api.powerplatform.com"},
     TEXT_MAX,
     NULL,
     teams_body},
    {"telegram", {"api.telegram.org"}, TEXT_MAX, NULL, text_body},
};
#define FORMATS (sizeof(formats) / sizeof(*formats))

const struct alert_format alert_format_mail = {"mail", {NULL}, MAIL_TEXT_MAX, NULL, mail_body};

static const struct alert_format *format_named(const char *name)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (!strcmp(formats[i].name, name))
            return &formats[i];
    return NULL;
}

static const struct alert_format *format_of_host(const char *host)
{
    for (size_t i = 0; host && i < FORMATS; i++)
        for (const char *const *pattern = formats[i].hosts; *pattern; pattern++)
            if (!fnmatch(*pattern, host, FNM_CASEFOLD))
                return &formats[i];
    return format_named("json");
}

const struct alert_format *alert_format_of(const char *url)
{
    const char *fragment = strstr(url, FORMAT_FRAGMENT);
    if (fragment)
        return format_named(fragment + strlen(FORMAT_FRAGMENT));
    mem_auto char *host = https_url_host(url), *path = mem_printf("%.*s", (int)strcspn(url, "?#"), url);
    const struct alert_format *format = format_of_host(host);
    /* Discord takes Slack's text at the webhook's URL plus /slack. */
    if (format == format_named("discord") && !fnmatch("*/slack", path, 0)) {
        static const struct alert_format discord_as_slack = {
            "slack", {NULL}, DISCORD_TEXT_MAX, escape_discord_as_slack, text_body};
        return &discord_as_slack;
    }
    return format;
}

/* ---- the text ---- */

static void put_title(struct buf *out, const json_t *alert, enum alert_size size)
{
    bool over = !strcmp(json_str_or_empty(alert, "status"), "resolved");
    buf_printf(out, "%s%s", over ? "Resolved: " : "",
               json_str_or_empty(alert, size == ALERT_MINIMAL ? "reason" : "title"));
}

static void put_diagnosis(struct buf *out, const json_t *finding)
{
    const json_t *change = json_at(finding, "change");
    bool unknown = !strcmp(json_str_or_empty(finding, "reason"), "Unknown");
    if (finding)
        buf_printf(out, "  Likely cause: %s\n",
                   unknown ? "unknown" : json_str_or_empty(finding, "cause", "message"));
    if (!change)
        return;
    buf_printf(out, "  %s at %s.", json_str_or_empty(change, "message"), json_str_or_empty(change, "time"));
    if (json_at(change, "undo"))
        buf_printf(out, " To undo: %s", json_str_or_empty(change, "undo"));
    if (json_at(change, "undoDeletes"))
        buf_printf(out, " (deletes %s)", json_str_or_empty(change, "undoDeletes"));
    buf_puts(out, "\n");
}

static void put_line(struct buf *out, const struct alert_format *format, const json_t *alert,
                     enum alert_size size, bool with_detail)
{
    buf_auto struct buf line = BUF_INIT;
    long long others = json_int_or(1, alert, "count") - 1;
    put_title(&line, alert, size);
    if (others)
        buf_printf(&line, " (and %lld similar)", others);
    buf_printf(&line, ". %s\n", with_detail ? json_str_or_empty(alert, "detail") : "");
    if (with_detail)
        put_diagnosis(&line, json_at(alert, "diagnosis"));
    for (const char *p = buf_str(&line); *p; p++)
        (format->escape ?: buf_putc)(out, *p);
}

/* As many lines as fit. Returns whether all did. */
static bool put_lines(struct buf *out, const struct alert_format *format, const json_t *alerts,
                      enum alert_size size, bool with_details, size_t room)
{
    for (size_t i = 0; i < json_array_size(alerts); i++) {
        buf_auto struct buf line = BUF_INIT;
        put_line(&line, format, json_array_get(alerts, i), size, with_details);
        if (out->len + line.len + MORE_MAX > room) {
            buf_printf(out, "And %zu more.\n", json_array_size(alerts) - i);
            return false;
        }
        buf_puts(out, buf_str(&line));
    }
    return true;
}

/* Details are left out before any title is. */
static void put_text(struct buf *out, const struct alert_format *format, const json_t *alerts,
                     enum alert_size size, const char *from)
{
    static const char *const notes[ALERT_SIZES] = {"", "; shortened", "; see katena ui"};
    mem_auto char *footer = mem_printf("(katena on %s%s)", from, notes[size]);
    size_t max = size == ALERT_FULL ? format->text_max : SHORT_TEXT_MAX;
    size_t room = max - MIN(strlen(footer), max);
    if (size != ALERT_FULL || !put_lines(out, format, alerts, size, true, room)) {
        buf_clear(out);
        put_lines(out, format, alerts, size, false, room);
    }
    buf_puts(out, footer);
}

static json_t *reduce(const json_t *alert, enum alert_size size)
{
    if (size == ALERT_FULL)
        return json_deep_copy(alert);
    return json_pack("{ss* ss* ss* ss*}", "id", json_str(alert, "id"), "status", json_str(alert, "status"),
                     "reason", json_str(alert, "reason"), "title",
                     size == ALERT_SHORT ? json_str(alert, "title") : NULL);
}

json_t *alert_message(const struct alert_format *format, enum alert_size size, const json_t *alerts,
                      const char *from)
{
    buf_auto struct buf title = BUF_INIT, text = BUF_INIT;
    json_auto_t *reduced = json_array();
    put_title(&title, json_array_get(alerts, 0), size);
    if (json_array_size(alerts) > 1)
        buf_puts(&title, ", and more");
    put_text(&text, format, alerts, size, from);
    for (size_t i = 0; i < json_array_size(alerts); i++)
        json_array_append_new(reduced, reduce(json_array_get(alerts, i), size));
    return format->body(&(struct content){buf_str(&title), buf_str(&text), from, reduced});
}
