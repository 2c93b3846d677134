/* See move_plan.h. */
#include "migration/move_plan.h"

#include <string.h>

static const char *const names[MOVE_STATES] = {
    [MOVE_AWAY] = "Away",           [MOVE_HERE] = "Here",           [MOVE_OFFERED] = "Offered",
    [MOVE_SAVING] = "Saving",       [MOVE_SAVED] = "Saved",         [MOVE_GIVEN] = "Given",
    [MOVE_RETURNING] = "Returning", [MOVE_PREPARING] = "Preparing", [MOVE_READY] = "Ready",
    [MOVE_RECEIVED] = "Received",   [MOVE_RESTORED] = "Restored",   [MOVE_WAKING] = "Waking",
    [MOVE_CLEARING] = "Clearing",   [MOVE_AHEAD] = "Ahead",         [MOVE_PRIMED] = "Primed",
};

const char *move_state_name(enum move_state state)
{
    return names[state];
}

enum move_state move_state_named(const char *name)
{
    enum move_state state = MOVE_AWAY;
    while (state < MOVE_STATES && strcmp(names[state], name) != 0)
        state++;
    return state;
}

bool move_accepts(struct move_side own, int64_t attempt)
{
    return own.state == MOVE_AWAY && attempt > own.attempt;
}

bool move_must_last(enum move_state state)
{
    return state == MOVE_OFFERED || state == MOVE_SAVING || state == MOVE_GIVEN || state == MOVE_PREPARING ||
           state == MOVE_WAKING;
}

bool move_lets_run(enum move_state state)
{
    return state == MOVE_HERE || state == MOVE_OFFERED || state == MOVE_AHEAD;
}

bool move_at_rest(enum move_state state)
{
    return state == MOVE_HERE || state == MOVE_AWAY;
}

static struct move_step step(enum move_action action, enum move_state next)
{
    return (struct move_step){action, next};
}

static bool other_is(const struct move_view *view, enum move_state state)
{
    return view->heard && view->other.attempt == view->own.attempt && view->other.state == state;
}

static bool other_let_go(const struct move_view *view)
{
    return other_is(view, MOVE_CLEARING) || other_is(view, MOVE_AWAY);
}

static struct move_step plan_source(const struct move_view *view)
{
    enum move_state state = view->own.state;
    bool ends = view->problem || view->late || view->deleted || other_let_go(view);
    if (ends)
        return move_lets_run(state) ? step(MOVE_RETRACT, MOVE_HERE) : step(MOVE_PASS, MOVE_RETURNING);
    if (state == MOVE_OFFERED && other_is(view, MOVE_READY))
        return view->ahead ? step(MOVE_SAVE_AHEAD, MOVE_AHEAD) : step(MOVE_SURVEY, MOVE_SAVING);
    if (state == MOVE_AHEAD && other_is(view, MOVE_PRIMED))
        return step(MOVE_SURVEY, MOVE_SAVING);
    if (state == MOVE_SAVING)
        return step(MOVE_SAVE, MOVE_SAVED);
    if (state == MOVE_SAVED && other_is(view, MOVE_RESTORED))
        return step(MOVE_BIND, MOVE_GIVEN);
    return step(MOVE_LISTEN, state);
}

/* A later attempt can only have been begun by who got the pod. A target that knows nothing of this one is
 * another machine under the same name. */
static struct move_step plan_given(const struct move_view *view)
{
    if (view->deleted || other_is(view, MOVE_HERE) ||
        (view->heard && view->other.attempt > view->own.attempt))
        return step(MOVE_PASS, MOVE_CLEARING);
    if (other_let_go(view) || (view->heard && view->other.attempt < view->own.attempt))
        return step(MOVE_PASS, MOVE_RETURNING);
    return step(MOVE_LISTEN, MOVE_GIVEN);
}

static struct move_step plan_target(const struct move_view *view)
{
    enum move_state state = view->own.state;
    bool withdrawn = other_is(view, MOVE_RETURNING) || other_is(view, MOVE_HERE) ||
                     (view->heard && view->other.attempt != view->own.attempt);
    if (view->problem || view->deleted || withdrawn || (view->late && state != MOVE_RESTORED))
        return step(MOVE_PASS, MOVE_CLEARING);
    if (state == MOVE_PREPARING)
        return step(MOVE_PREPARE, MOVE_READY);
    if (state == MOVE_READY && other_is(view, MOVE_AHEAD))
        return step(MOVE_FETCH_AHEAD, MOVE_PRIMED);
    bool sends = other_is(view, MOVE_SAVED) || (view->streams && other_is(view, MOVE_SAVING));
    if ((state == MOVE_READY || state == MOVE_PRIMED) && sends)
        return step(MOVE_FETCH, MOVE_RECEIVED);
    if (state == MOVE_RECEIVED)
        return step(MOVE_RESTORE, MOVE_RESTORED);
    if (state == MOVE_RESTORED && (other_is(view, MOVE_GIVEN) || other_let_go(view)))
        return step(MOVE_CONFIRM, MOVE_WAKING);
    return step(MOVE_LISTEN, state);
}

struct move_step move_plan(const struct move_view *view)
{
    switch (view->own.state) {
    case MOVE_OFFERED:
    case MOVE_AHEAD:
    case MOVE_SAVING:
    case MOVE_SAVED:
        return plan_source(view);
    case MOVE_GIVEN:
        return plan_given(view);
    case MOVE_PREPARING:
    case MOVE_READY:
    case MOVE_PRIMED:
    case MOVE_RECEIVED:
    case MOVE_RESTORED:
        return plan_target(view);
    case MOVE_RETURNING:
        return step(MOVE_RETURN, MOVE_HERE);
    case MOVE_WAKING:
        return step(MOVE_WAKE, MOVE_HERE);
    case MOVE_CLEARING:
        return step(MOVE_CLEAR, MOVE_AWAY);
    default:
        return step(MOVE_REST, view->own.state);
    }
}
