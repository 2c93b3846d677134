/* The input is a sensor's output, and another node's observation. A reading survives being printed, and no
 * observation holds without the members' signatures. */
#include "../lib/observation_fixture.h"
#include "base/millionths.h"
#include "witness/objective_plan.h"
#include "witness/oracle_plan.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct observation_subject subject;
    char text[MILLIONTHS_TEXT_MAX];
    int64_t reading, again;
    if (!subject.object)
        subject = fixture_subject(OBSERVATION_ORACLE, json_pack("{s{si}}", "spec", "witnesses", 1), 3);
    if (size && oracle_reading(&reading, (const char *)data, size))
        assert(millionths_parse_with_unit(&again, millionths_print(text, reading), "") && again == reading);
    json_auto_t *observation = json_parse(data, size, NULL);
    assert(!objective_supersedes(observation, observation));
    observation_audit(subject.object, observation, NULL);
    for (subject.kind = 0; subject.kind < OBSERVATION_KINDS; subject.kind++)
        assert(observation_check(&subject, observation, NULL) == ERR_INVALID);
    return 0;
}
