/* See fence_plan.h. */
#include "kubelet/partition/fence_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"

#include <signal.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define SECONDS_MAX INT32_MAX /* longer times count as for ever */

void fence_poll(struct fence_contact *contact, bool connected, int64_t heard_us, int64_t now_us)
{
    if (!connected || now_us - contact->polled_us > FENCE_GAP_US)
        contact->confirmed = false;
    if (contact->confirmed)
        contact->last_us = MAX(contact->last_us, heard_us);
    contact->polled_us = now_us;
}

void fence_confirm(struct fence_contact *contact, int64_t written_us)
{
    contact->confirmed = true;
    contact->last_us = MAX(contact->last_us, written_us);
}

/* Survivors among nodes that are out of service finalize nothing. */
bool fence_needs_final_binding(const struct partition_view *view)
{
    return view->quorum || !view->majority;
}

int64_t fence_toleration_us(const json_t *pod)
{
    json_auto_t *taint = json_pack("{ssss}", "key", EVICTION_UNREACHABLE_TAINT, "effect", "NoExecute");
    size_t i;
    json_t *toleration;
    json_array_foreach(json_at(pod, "spec", "tolerations"), i, toleration)
    {
        if (!kube_tolerates(toleration, taint))
            continue;
        int64_t seconds = json_int_or(INT64_MAX, toleration, "tolerationSeconds");
        return seconds > SECONDS_MAX ? FENCE_NEVER
                                     : MAX(MAX(seconds, 0) * SECOND_US, FENCE_TOLERATION_MIN_US);
    }
    return FENCE_TOLERATION_MIN_US;
}

int64_t fence_grace_us(const json_t *pod)
{
    int64_t seconds = json_int_or(30, pod, "spec", "terminationGracePeriodSeconds");
    return MIN(MAX(seconds, 0), SECONDS_MAX) * SECOND_US;
}

int64_t fence_deadline_us(const struct fence_contact *contact, int64_t toleration_us)
{
    if (toleration_us == FENCE_NEVER)
        return FENCE_NEVER;
    return contact->last_us ? contact->last_us + toleration_us : 0;
}

bool fence_defers(struct fence_deferral *deferral, const struct fence_contact *contact, int64_t before_us,
                  int64_t toleration_us, int64_t now_us)
{
    if (!contact->confirmed || toleration_us >= before_us || now_us - contact->last_us < toleration_us / 2 ||
        now_us >= fence_deadline_us(contact, before_us))
        return false;
    if (deferral->contact_us != contact->last_us)
        *deferral = (struct fence_deferral){contact->last_us, now_us};
    return now_us - deferral->since_us < toleration_us / 2;
}

int fence_watchdog_signal(const struct fence_contact *contact, int64_t toleration_us, int64_t grace_us,
                          int64_t now_us)
{
    int64_t deadline_us = fence_deadline_us(contact, toleration_us);
    if (now_us < deadline_us)
        return 0;
    if (now_us - deadline_us >= grace_us + FENCE_KILL_DELAY_US)
        return SIGKILL;
    return now_us - contact->polled_us > FENCE_GAP_US ? SIGTERM : 0;
}
