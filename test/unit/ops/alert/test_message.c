/* What each kind of receiver gets. */
#include "json_text.h"

#include "alert/alerts.h"
#include "alert/message.h"
#include "base/mem.h"
#include "codec/json.h"

#define DISCORD "https://discord.com/api/webhooks/1/T0KEN"
#define GOOGLE_CHAT "https://chat.googleapis.com/v1/spaces/A/messages?key=K&token=T"
#define SLACK "https://hooks.slack.com/services/T/B/X"
#define TELEGRAM "https://api.telegram.org/bot1:T0KEN/sendMessage?chat_id=7"
#define OTHER "https://hooks.example/discord.com"

static json_t *many(size_t count, const char *title, const char *detail)
{
    json_t *alerts = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(alerts, json_pack("{ss ss ss ss ss}", "id", "1", "status", "firing", "reason",
                                                "PodFailing", "title", title, "detail", detail));
    return alerts;
}

/* Takes wanted. */
static void expect(const char *url, enum alert_size size, const char *detail, json_t *wanted)
{
    json_auto_t *alerts = many(1, "Down", detail);
    json_auto_t *message = alert_message(alert_format_of(url), size, alerts, "barn");
    mem_auto char *got = json_dumps(message, JSON_SORT_KEYS), *text = json_dumps(wanted, JSON_SORT_KEYS);
    json_decref(wanted);
    assert_string_equal(got, text);
}

static void test_each_service_gets_its_form(void **state)
{
    (void)state;
    static const char *const teams[] = {"https://prod-1.westus.logic.azure.com:443/workflows/1",
                                        "https://a.b.environment.api.powerplatform.com/x",
                                        "https://shop.webhook.office.com/x", OTHER "#format=teams"};
    expect(OTHER, ALERT_FULL, "Why",
           jq("{'title':'Down','text':'Down. Why\\n(katena on barn)','from':'barn','alerts':[{'id':'1',"
              "'status':'firing','reason':'PodFailing','title':'Down','detail':'Why'}]}"));
    expect(TELEGRAM, ALERT_FULL, "<b>", jq("{'text':'Down. <b>\\n(katena on barn)'}"));
    expect(SLACK, ALERT_FULL, "<!here>",
           jq("{'text':'Down. &lt;!here&gt;\\n(katena on barn)','mrkdwn':false}"));
    expect(GOOGLE_CHAT, ALERT_FULL, "<users/all>",
           jq("{'text':'Down. <\\u200busers/all>\\n(katena on barn)'}"));
    expect(DISCORD, ALERT_FULL, "*a*",
           jq("{'content':'Down. \\\\*a\\\\*\\n(katena on barn)','allowed_mentions':{'parse':[]}}"));
    expect(DISCORD "/slack", ALERT_FULL, "@everyone",
           jq("{'text':'Down. @\\u200beveryone\\n(katena on barn)'}"));
    for (size_t i = 0; i < sizeof(teams) / sizeof(*teams); i++)
        expect(teams[i], ALERT_FULL, "Why",
               jq("{'type':'message','attachments':[{'contentType':'application/vnd.microsoft.card.adaptive',"
                  "'content':{'type':'AdaptiveCard','version':'1.2','body':["
                  "{'type':'RichTextBlock','inlines':[{'type':'TextRun','text':'Down. Why'}]},"
                  "{'type':'RichTextBlock','inlines':[{'type':'TextRun','text':'(katena on barn)'}]}]}}]}"));
    assert_ptr_equal(alert_format_of(SLACK "#format=json"), alert_format_of(OTHER));
    assert_int_equal(alert_options_take(&(struct alert_options){0}, "alerts", OTHER "#format=fax", NULL),
                     ERR_INVALID);
}

static void test_the_smallest_message_has_no_text_of_users(void **state)
{
    (void)state;
    expect(OTHER, ALERT_MINIMAL, "Why",
           jq("{'title':'PodFailing','text':'PodFailing. \\n(katena on barn; see katena ui)','from':'barn',"
              "'alerts':[{'id':'1','status':'firing','reason':'PodFailing'}]}"));
}

static void test_the_text_fits_and_counts_what_is_left_out(void **state)
{
    (void)state;
    static const struct {
        const char *url, *member;
        enum alert_size size;
        size_t max;
    } cases[] = {{OTHER, "text", ALERT_FULL, 4096},
                 {SLACK, "text", ALERT_FULL, 4000},
                 {DISCORD, "content", ALERT_FULL, 2000},
                 {OTHER, "text", ALERT_SHORT, 500}};
    char detail[400] = "";
    memset(detail, '<', sizeof(detail) - 1);
    for (size_t c = 0; c < sizeof(cases) / sizeof(*cases); c++) {
        for (size_t count = 1; count <= 200; count++) {
            json_auto_t *alerts = many(count, "Pod shop/till keeps failing", detail);
            json_auto_t *message =
                alert_message(alert_format_of(cases[c].url), cases[c].size, alerts, "barn");
            const char *text = json_str(message, cases[c].member), *more = strstr(text, "\nAnd ");
            size_t shown = 0;
            for (const char *at = text; (at = strstr(at, "keeps failing")); at++)
                shown++;
            assert_in_range(strlen(text), 1, cases[c].max);
            assert_int_equal(shown + (more ? strtoul(more + 5, NULL, 10) : 0), count);
        }
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_service_gets_its_form),
    cmocka_unit_test(test_the_smallest_message_has_no_text_of_users),
    cmocka_unit_test(test_the_text_fits_and_counts_what_is_left_out),
};
UNIT_MAIN(tests)
