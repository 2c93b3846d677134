/* See partition_record.h. */
#include "context/partition_record.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define RECORD_PATH "%s/partition.json"

/* Empty when it cannot be read. The caller frees it. */
static char *boot_id(void)
{
    buf_auto struct buf text = BUF_INIT;
    file_read(&text, "/proc/sys/kernel/random/boot_id", NULL);
    return mem_strndup(buf_str(&text), strcspn(buf_str(&text), "\n"));
}

static bool is_of_boot(const json_t *value, const char *boot)
{
    return *boot && !strcmp(boot, json_str_or_empty(value, "boot"));
}

/* Across a boot only the wall clock tells how long ago that was, but at least it was before the boot. */
static int64_t time_of(const json_t *value, const char *name, const char *boot)
{
    int64_t then_us = json_int_or(0, value, name);
    if (is_of_boot(value, boot))
        return then_us ?: -1;
    int64_t now_us = then_us + json_int_or(0, value, "bootTime") - (clock_wall_us() - clock_mono_us());
    return now_us < 0 ? now_us : -1;
}

bool partition_record_load(struct partition_record *out, const char *data_dir)
{
    mem_auto char *path = mem_printf(RECORD_PATH, data_dir);
    mem_auto char *boot = boot_id();
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *value = file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
    json_t *acknowledged = json_at(value, "acknowledged");
    bool whole = json_is_object(acknowledged);
    *out =
        (struct partition_record){.contact_us = time_of(value, "contact", boot),
                                  .witnessed_us = time_of(value, "witnessed", boot),
                                  .acknowledged = whole ? json_incref(acknowledged) : json_object(),
                                  .missing_height = (uint64_t)json_int_or(0, value, "missingHeight"),
                                  .by_witness = is_of_boot(value, boot) && json_bool_at(value, "byWitness")};
    out->avoided = json_incref(json_at(value, "avoided"));
    return whole;
}

void partition_record_free(struct partition_record *record)
{
    json_decref(record->acknowledged);
    json_decref(record->avoided);
}

int partition_record_save(const struct partition_record *record, const char *data_dir, struct err *err)
{
    mem_auto char *path = mem_printf(RECORD_PATH, data_dir);
    mem_auto char *boot = boot_id();
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *value = json_pack("{s:s, s:O}", "boot", boot, "acknowledged", record->acknowledged);
    json_set_int(value, "bootTime", clock_wall_us() - clock_mono_us());
    json_set_int(value, "contact", record->contact_us);
    json_set_int(value, "witnessed", record->witnessed_us);
    json_set_int(value, "missingHeight", (json_int_t)record->missing_height);
    json_object_set_new(value, "byWitness", json_boolean(record->by_witness));
    if (json_object_size(record->avoided))
        json_object_set(value, "avoided", record->avoided);
    json_dump_buf(&text, value);
    return file_replace_durably(path, text.data, text.len, err);
}
