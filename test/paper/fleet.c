/* See fleet.h. */
#include "fleet.h"

#include "base/mem.h"

#include <math.h>
#include <stdio.h>

#define RESTS 2

uint32_t fleet_draw(struct fleet *f, uint32_t bound)
{
    f->chance = f->chance * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)((f->chance >> 32) * bound >> 32);
}

static int by_load(const void *a, const void *b)
{
    return (int)(((const struct fleet_app *)b)->load - ((const struct fleet_app *)a)->load);
}

void fleet_begin(struct fleet *f, uint64_t seed, uint32_t count, uint32_t crowded)
{
    *f = (struct fleet){.chance = seed, .count = count, .app_count = 2 * count};
    f->apps = mem_calloc(f->app_count, sizeof(*f->apps));
    for (uint32_t i = 0; i < f->app_count; i++)
        f->apps[i].load = 50 + fleet_draw(f, 101);
    qsort(f->apps, f->app_count, sizeof(*f->apps), by_load);
    for (uint32_t i = 0; i < f->app_count; i++)
        f->apps[i].ends[0] = (struct fleet_end){fleet_draw(f, crowded), {MOVE_HERE, 0}, COPY_RUNS};
}

void fleet_end(struct fleet *f)
{
    free(f->apps);
}

double fleet_loads(const struct fleet *f, double *loads)
{
    double highest = 0;
    memset(loads, 0, f->count * sizeof(*loads));
    for (const struct fleet_app *app = f->apps; app < f->apps + f->app_count; app++)
        highest = fmax(highest, loads[app->ends[0].node] += (double)app->load / 10);
    return highest;
}

static void add(struct plan_report *report, uint32_t app, int64_t load)
{
    report->uses.cpu_milli += load;
    if (report->offer_count == PLAN_OFFERS_MAX)
        return;
    struct plan_offer *offer = &report->offers[report->offer_count++];
    snprintf(offer->uid, sizeof(offer->uid), "%u", app);
    offer->uses.cpu_milli = load;
    memset(offer->targets, 0xff, sizeof(offer->targets));
}

void fleet_report(struct fleet *f, struct plan_report *reports)
{
    for (uint32_t i = 0; i < f->count; i++)
        reports[i] = (struct plan_report){.place = i, .has = {1000, 1000}};
    for (uint32_t i = 0; i < f->app_count; i++) {
        const struct fleet_app *app = &f->apps[i];
        int64_t percent = 100 - f->noise_percent + fleet_draw(f, 2 * f->noise_percent + 1);
        if (f->nodes[app->ends[0].node].manner != FLEET_CLAIMS_IDLE)
            add(&reports[app->ends[0].node], i, app->load * percent / 100);
        if (app->moving)
            f->nodes[app->ends[0].node].rests = f->nodes[app->ends[1].node].rests = RESTS;
    }
    for (uint32_t i = 0; i < f->count; i++) {
        struct fleet_node *node = &f->nodes[i];
        for (int k = 0; k < PLAN_OFFERS_MAX && node->manner == FLEET_CLAIMS_BUSY; k++)
            add(&reports[i], fleet_draw(f, f->app_count), 500);
        if (node->rests && node->manner == FLEET_HONEST) {
            node->rests--;
            reports[i] = (struct plan_report){.place = i};
        }
    }
}

/* ---- handovers ---- */

void fleet_depart(struct fleet *f, const char *uid, uint32_t from, uint32_t to)
{
    struct fleet_app *app = &f->apps[strtoul(uid, NULL, 10)];
    f->nodes[from].rests = f->nodes[to].rests = RESTS;
    if (app->moving || app->ends[0].node != from)
        return;
    int64_t attempt = app->ends[0].side.attempt + 1;
    app->moving = true;
    app->ends[0].side = (struct move_side){MOVE_OFFERED, attempt};
    app->ends[1] = (struct fleet_end){to, {MOVE_PREPARING, attempt}, COPY_NONE};
}

static void step_end(const struct fleet *f, struct fleet_end *own, const struct fleet_end *other, bool late)
{
    struct move_step step =
        move_plan(&(struct move_view){.own = own->side,
                                      .other = other->side,
                                      .heard = f->nodes[own->node].side == f->nodes[other->node].side,
                                      .late = late});
    own->side.state = step.next;
    if (step.action == MOVE_SAVE)
        own->copy = COPY_STILL;
    else if (step.action == MOVE_FETCH)
        own->copy = other->copy;
    else if (step.action == MOVE_CLEAR)
        own->copy = COPY_NONE;
    else if ((step.action == MOVE_WAKE || step.action == MOVE_RETURN) && own->copy)
        own->copy = COPY_RUNS;
}

bool fleet_step(struct fleet *f, bool late)
{
    for (struct fleet_app *app = f->apps; app < f->apps + f->app_count; app++) {
        struct fleet_end *source = &app->ends[0], *target = &app->ends[1];
        if (!app->moving)
            continue;
        step_end(f, target, source, late);
        step_end(f, source, target, late);
        if (source->copy == target->copy && source->copy != COPY_STILL)
            return false;
        app->moving = !move_at_rest(source->side.state) || !move_at_rest(target->side.state);
        if (!app->moving && target->side.state == MOVE_HERE) {
            *source = *target;
            *target = (struct fleet_end){0};
            f->moved++;
        }
    }
    return true;
}

/* ---- reports on their way ---- */

/* The delays of figure 8, for three round trips: TCP, TLS, the question. What is lost comes again after a
 * second. */
double fleet_ask_s(struct fleet *f)
{
    double ms = 0;
    for (int way = 0; way < 6; way++) {
        ms += 1 + fleet_draw(f, fleet_draw(f, 100) < 2 ? 800 : 80);
        ms += fleet_draw(f, 100) < 1 ? 1000 : 0;
    }
    return ms / 1000;
}
