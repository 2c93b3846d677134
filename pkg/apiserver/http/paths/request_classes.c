/* See request_classes.h. */
#include "http/paths/request_classes.h"

static const struct metric requests = METRIC("apiserver_request_total", "counter", "verb code",
                                             "Completed HTTP requests. The code is a class, such as 5xx."),
                           durations = METRIC("apiserver_request_duration_seconds", "histogram", "verb",
                                              "Time from a request's header to the end of its response.");

static const char *const verb_names[REQUEST_CLASSES_OTHER + 1] = {
    "GET", "LIST", "WATCH", "CREATE", "UPDATE", "PATCH", "DELETE", "DELETECOLLECTION", "OTHER"};

void request_classes_record(struct request_classes *classes, unsigned verb, int code, int64_t duration_us)
{
    pthread_mutex_lock(&classes->lock);
    if (code >= 100 && code < 600)
        classes->verbs[verb].counts[code / 100]++;
    if (duration_us >= 0)
        metric_histogram_add(&classes->verbs[verb].duration, duration_us);
    pthread_mutex_unlock(&classes->lock);
}

void request_classes_put(struct request_classes *classes, struct buf *out)
{
    pthread_mutex_lock(&classes->lock);
    metric_put_header(out, &requests);
    for (size_t verb = 0; verb <= REQUEST_CLASSES_OTHER; verb++) {
        for (char code[] = "1xx"; *code <= '5'; ++*code) {
            uint64_t count = classes->verbs[verb].counts[*code - '0'];
            if (count)
                metric_put(out, &requests, METRIC_LABELS(verb_names[verb], code), (double)count);
        }
    }
    metric_put_header(out, &durations);
    for (size_t verb = 0; verb <= REQUEST_CLASSES_OTHER; verb++)
        if (metric_histogram_count(&classes->verbs[verb].duration))
            metric_put_histogram(out, &durations, &verb_names[verb], &classes->verbs[verb].duration);
    pthread_mutex_unlock(&classes->lock);
}
