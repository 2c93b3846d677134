/* Runs the health checks (problem.h), and adds the problems to the caller's. Any thread that may block. */
#ifndef KATENA_HEALTH_SURVEY_H
#define KATENA_HEALTH_SURVEY_H

#include "health/problem.h"
#include "health/visible_objects.h"

/* In the objects that can be seen, of one namespace and of none; "": of all. counts, which may be NULL, gets
 * {"all": 7, "well": 6} under the name of each resource that has objects. */
void survey_objects(const struct visible_objects *sight, const char *namespace, json_t *problems,
                    json_t *counts);

/* In what no object tells: who of the members cannot be reached, and this node's disk, certificates and
 * periodic tasks. */
void survey_node(struct api_server *server, json_t *problems);

/* Notes for survey_node, until somebody removes the note, that the disk gave back something else than it got.
 */
void survey_note_damage(const char *data_dir, const char *what);

/* Append metrics: of this node's disk, certificates and tasks, which costs little; and the troubles by
 * reason. */
void survey_node_metrics(struct api_server *server, struct buf *out);
void survey_problem_metrics(struct api_server *server, struct buf *out);

#endif
