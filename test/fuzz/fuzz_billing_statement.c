/* Whatever an edited Statement has, the next payment and the checks neither crash nor overflow. */
#include "billing/render.h"
#include "billing/settle_plan.h"
#include "codec/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *statement = json_parse(data, size, NULL), *next = NULL, *account = json_object();
    tally_auto struct tally usage = {0};
    buf_auto struct buf text = BUF_INIT;
    if (!json_is_object(statement))
        return 0;
    struct settle_step step = settle_next(&(struct settle_input){.newest = statement});
    tally_add_json(&usage, json_at(statement, "rows"));
    if (!statement_advance(&next, statement, &step, &usage, NULL, NULL))
        statement_check_link(next, statement);
    account_settle(account, &(struct account_input){.totals = &usage, .upcoming = &usage});
    report_render_csv(&text, statement);
    report_render_table(&text, statement);
    return 0;
}
